package transport_test

import (
	"testing"

	"lockd/internal/harness/testtune"
)

func TestMain(m *testing.M) {
	testtune.MostlyWaits()
	m.Run()
}
