package main

import (
	"errors"

	"lockd/client"
)

// identityHint is the advice for a client that has no identity, or one that the servers do not accept.
const identityHint = "give a valid credential (--credential-file), or " +
	"a client certificate from a CA that the servers trust (--tls-cert, --tls-key)"

// isUnauthenticated tells a client without an identity from one whose identity lacks a right.
func isUnauthenticated(err error) bool {
	refused, is := errors.AsType[*client.RefusedError](err)
	return is && refused.Why() == "unauthenticated"
}

// denialOf returns a denial if no server has told its status and one has denied it, and nil otherwise.
func denialOf(inspections []inspection) (denial error) {
	for _, i := range inspections {
		switch {
		case i.err == nil:
			return nil
		case errors.Is(i.err, client.ErrDenied):
			denial = i.err
		}
	}
	return denial
}
