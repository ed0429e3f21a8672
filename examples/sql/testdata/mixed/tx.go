package main

import (
	"context"

	"lockd/fence"
	"lockd/fence/sqlfence"
)

func lengthenUnder(guard sqlfence.Guard, token fence.Token) error {
	return guard.Tx(context.Background(), "report", token, lengthen)
}
