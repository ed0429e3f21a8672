package coroutine

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachWaitEndsOnceAndNoneAfterStop(t *testing.T) {
	var wakes []func()
	var c *Coroutine
	c = New(func() {
		for {
			c.Wait(func(wake func()) { wakes = append(wakes, wake) })
		}
	})
	c.Start()
	wakes[0]()
	wakes[0]()
	require.Len(t, wakes, 2)
	c.Stop()
	wakes[1]()
	require.Len(t, wakes, 2)
}

func TestAPanicKeepsItsStack(t *testing.T) {
	defer func() { require.Regexp(t, `(?s)^a bug\n.*coroutine_test.go`, recover()) }()
	New(func() { panic("a bug") }).Start()
}
