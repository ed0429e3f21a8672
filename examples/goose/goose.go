// Package lockdgoose lets one copy of a service at a time migrate its database with github.com/pressly/goose. A copy
// that was paused, and comes back when another one has migrated, is refused by the database.
package lockdgoose

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/pressly/goose/v3"
	"github.com/pressly/goose/v3/database"

	"lockd/client"
)

// ErrStale means that another copy has taken the lock since. The migration was rolled back.
var ErrStale = errors.New("another copy has taken over the migrations")

// NewProvider is goose.NewProvider with a lock of lockd, for PostgreSQL and SQLite. The table goose_fence has the
// highest fencing token that was used. For another version table than goose's default, call NewProviderWithTable:
// goose does not allow its option WithTableName here.
//
// A migration that runs outside of a transaction can't be rolled back. If it is late, it is only not recorded. That
// holds for all migrations with goose.WithIsolateDDL, and with goose.WithDisableVersioning a late one is not noticed.
func NewProvider(locks *client.Locks, name string, dialect goose.Dialect, db *sql.DB, migrations fs.FS, options ...goose.ProviderOption) (*goose.Provider, error) {
	return NewProviderWithTable(locks, name, goose.DefaultTablename, dialect, db, migrations, options...)
}

// NewProviderWithTable is NewProvider with the name of the version table, which may begin with a schema. The token is
// in a table of that name with the suffix _fence, so that services with different tables don't refuse each other.
func NewProviderWithTable(locks *client.Locks, name, table string, dialect goose.Dialect, db *sql.DB, migrations fs.FS, options ...goose.ProviderOption) (*goose.Provider, error) {
	if slices.Contains(unsupported, dialect) {
		return nil, fmt.Errorf("lockdgoose: the dialect %s is not supported, only PostgreSQL and SQLite: %w", dialect, errors.ErrUnsupported)
	}
	store, err := database.NewStore(dialect, table)
	if err != nil {
		return nil, err
	}
	s := &fencedStore{Store: store, locks: locks, name: name, marks: marksOf(table)}
	options = append(slices.Clip(options), goose.WithStore(s), goose.WithSessionLocker(s))
	provider, err := goose.NewProvider(goose.DialectCustom, db, migrations, options...)
	if err != nil && strings.Contains(err.Error(), "WithTableName") {
		return nil, fmt.Errorf("pass the table's name to lockdgoose.NewProviderWithTable: %w", err)
	}
	return provider, err
}

// unsupported are dialects in which the statements for the mark fail.
var unsupported = []goose.Dialect{
	goose.DialectMySQL, goose.DialectTiDB, goose.DialectStarrocks, goose.DialectMSSQL, goose.DialectClickHouse, goose.DialectRedshift,
}

// marksOf returns the table with the mark for a version table.
func marksOf(table string) string {
	if table == goose.DefaultTablename {
		return "goose_fence"
	}
	if unclosed, quoted := strings.CutSuffix(table, `"`); quoted {
		return unclosed + `_fence"`
	}
	return table + "_fence"
}

// fencedStore records migrations, and is their lock.
type fencedStore struct {
	database.Store
	locks *client.Locks
	name  string
	marks string       // the table
	held  *client.Lock // while migrations run
}

const (
	createMark = `CREATE TABLE IF NOT EXISTS %s (id INT PRIMARY KEY, token BIGINT NOT NULL)`
	insertMark = `INSERT INTO %s (id, token) VALUES (1, 0) ON CONFLICT DO NOTHING`
	raiseMark  = `UPDATE %[1]s SET token = %[2]d WHERE token <= %[2]d`
)

// TableExists implements database.StoreExtender. Without it, goose would take a table without version 0 for missing.
//
// It never says that the table is missing, so that goose then looks for version 0. goose's own test overlooks a table
// with a quoted name or in a later schema of the search path, and all migrations would run again.
func (s *fencedStore) TableExists(ctx context.Context, db database.DBTxConn) (bool, error) {
	if store, is := s.Store.(database.StoreExtender); is {
		if exists, err := store.TableExists(ctx, db); exists || err != nil {
			return exists, err
		}
	}
	return false, errors.ErrUnsupported
}

// SessionLock takes the lock and raises the mark, before goose reads which migrations are still to run.
func (s *fencedStore) SessionLock(ctx context.Context, connection *sql.Conn) error {
	lock, err := s.locks.Lock(ctx, s.name)
	if err != nil {
		return err
	}
	s.held = lock
	if s.raise(ctx, connection) == nil {
		return nil // the table exists, so the role needs no right to create it
	}
	for _, statement := range []string{createMark, insertMark} {
		if _, err := connection.ExecContext(ctx, fmt.Sprintf(statement, s.marks)); err != nil {
			return errors.Join(err, lock.Unlock(ctx))
		}
	}
	if err := s.raise(ctx, connection); err != nil {
		return errors.Join(err, lock.Unlock(ctx))
	}
	return nil
}

// SessionUnlock gives the lock back. That it was lost is no error, because the mark has checked each migration.
func (s *fencedStore) SessionUnlock(ctx context.Context, _ *sql.Conn) error {
	if err := s.held.Unlock(ctx); !errors.Is(err, client.ErrLost) {
		return err
	}
	return nil
}

// Insert records a migration in its transaction, which is rolled back if the lock has a later holder.
func (s *fencedStore) Insert(ctx context.Context, db database.DBTxConn, request database.InsertRequest) error {
	if request.Version > 0 { // 0 stands for goose's table, which may be created without the lock
		if err := s.raise(ctx, db); err != nil {
			return err
		}
	}
	return s.Store.Insert(ctx, db, request)
}

// Delete records that a migration was undone.
func (s *fencedStore) Delete(ctx context.Context, db database.DBTxConn, version int64) error {
	if err := s.raise(ctx, db); err != nil {
		return err
	}
	return s.Store.Delete(ctx, db, version)
}

// raise returns ErrStale if the mark is higher than the token of the lock.
func (s *fencedStore) raise(ctx context.Context, db database.DBTxConn) error {
	result, err := db.ExecContext(ctx, fmt.Sprintf(raiseMark, s.marks, s.held.Token()))
	if err != nil {
		return err
	}
	if matched, err := result.RowsAffected(); err != nil || matched == 0 {
		return errors.Join(err, ErrStale)
	}
	return nil
}
