package exhibits_test

import (
	"testing"

	"lockd/internal/harness/testtune"
)

func TestMain(m *testing.M) {
	testtune.MostlyComputes()
	m.Run()
}
