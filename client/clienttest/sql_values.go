package clienttest

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"reflect"
)

// prepared is a statement whose text is sent each time.
type prepared struct {
	on   *connection
	text string
}

func (s *connection) Prepare(text string) (driver.Stmt, error) { return prepared{s, text}, nil }

func (p prepared) ExecContext(ctx context.Context, values []driver.NamedValue) (driver.Result, error) {
	return p.on.ExecContext(ctx, p.text, values)
}

func (p prepared) QueryContext(ctx context.Context, values []driver.NamedValue) (driver.Rows, error) {
	return p.on.QueryContext(ctx, p.text, values)
}

func (prepared) Exec([]driver.Value) (driver.Result, error) { return nil, errors.ErrUnsupported }
func (prepared) Query([]driver.Value) (driver.Rows, error)  { return nil, errors.ErrUnsupported }
func (prepared) NumInput() int                              { return -1 }
func (prepared) Close() error                               { return nil }

// arguments copies the values, because a statement may arrive after its caller has returned.
func arguments(values []driver.NamedValue) (all []any) {
	for _, v := range values {
		value := any(v.Value)
		if plain, err := driver.DefaultParameterConverter.ConvertValue(value); err == nil {
			value = plain // any other type is left to the server's driver
		}
		if data, is := value.([]byte); is {
			value = bytes.Clone(data)
		}
		if v.Name != "" {
			value = sql.Named(v.Name, value)
		}
		all = append(all, value)
	}
	return all
}

// table is the whole answer to a query.
type table struct {
	types []*sql.ColumnType
	rows  [][]any
}

func (t *table) read(rows *sql.Rows) (err error) {
	defer rows.Close()
	if t.types, err = rows.ColumnTypes(); err != nil {
		return err
	}
	for rows.Next() {
		row, targets := make([]any, len(t.types)), make([]any, len(t.types))
		for i := range row {
			targets[i] = &row[i]
		}
		if err := rows.Scan(targets...); err != nil {
			return err
		}
		t.rows = append(t.rows, row)
	}
	return rows.Err()
}

func (t *table) Next(into []driver.Value) error {
	if len(t.rows) == 0 {
		return io.EOF
	}
	for i, value := range t.rows[0] {
		into[i] = value
	}
	t.rows = t.rows[1:]
	return nil
}

func (t *table) Columns() (names []string) {
	for _, column := range t.types {
		names = append(names, column.Name())
	}
	return names
}

func (t *table) ColumnTypeDatabaseTypeName(i int) string { return t.types[i].DatabaseTypeName() }
func (t *table) ColumnTypeScanType(i int) reflect.Type   { return t.types[i].ScanType() }
func (t *table) ColumnTypeNullable(i int) (bool, bool)   { return t.types[i].Nullable() }
func (t *table) Close() error                            { return nil }
