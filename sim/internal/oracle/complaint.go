package oracle

import (
	"fmt"
	"time"

	"lockd/internal/harness/trace"
)

// These functions put what an oracle has found into words. None of them formats anything while a check passes.

func (j *Judge) describe(value any) string { return trace.Describe(value, j.config.NameOf) }

// brief describes a request or an answer beside a complaint that names the wrong part. Listings and batches are long,
// and would bury that, so only their types are named.
func (j *Judge) brief(value any) string {
	const maxLength = 240
	if text := j.describe(value); len(text) <= maxLength {
		return text
	}
	return trace.TypeName(value) + "{…}"
}

func (j *Judge) difference(actual, expected any) string {
	return trace.Difference(actual, expected, j.config.NameOf)
}

// outside returns a complaint if a field is not within its bounds.
func outside(field string, actual, minimum, maximum time.Duration) string {
	if minimum <= actual && actual <= maximum {
		return ""
	}
	return fmt.Sprintf("%s is %v, and should be between %v and %v", field, actual, minimum, maximum)
}

// unless returns a complaint if a condition does not hold.
func unless(holds bool, complaint string) string {
	if holds {
		return ""
	}
	return complaint
}
