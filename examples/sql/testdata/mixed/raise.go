package main

import (
	"context"

	"lockd/fence"
	"lockd/fence/sqlfence"
)

func lengthenUnder(guard sqlfence.Guard, token fence.Token) error {
	tx, err := guard.DB.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := guard.RaiseMark(context.Background(), tx, "report", token); err != nil {
		return err
	}
	if err := lengthen(tx); err != nil {
		return err
	}
	return tx.Commit()
}
