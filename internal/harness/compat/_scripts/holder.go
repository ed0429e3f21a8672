// This program works under a lock, with the Go client of the sources in which it is built:
//
//	holder STYLE STOPPING [ENDPOINTS NAME TTL]
//
// Each step of the work prints the machine's monotonic clock in nanoseconds. When the work is told that the lock is
// lost, it goes on for the duration STOPPING. The style "command" takes no lock, and is told by SIGTERM.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"lockd/client"
)

// styles are the ways to take a lock. Those that an old release lacks are added by other files.
var styles = map[string]func(c *client.Client, name string, ttl time.Duration) error{"Mutex": underMutex}

func main() {
	if os.Args[1] == "command" {
		ctx, _ := signal.NotifyContext(context.Background(), unix.SIGTERM)
		work(func() bool { return ctx.Err() == nil })
		return
	}
	c := must(client.New(strings.Split(os.Args[3], ",")))
	defer c.Close()
	log.Print(styles[os.Args[1]](c, os.Args[4], must(time.ParseDuration(os.Args[5]))))
}

func underMutex(c *client.Client, name string, ttl time.Duration) error {
	mutex := must(c.NewSession(context.Background(), ttl)).Mutex(name)
	if err := mutex.Lock(context.Background()); err != nil {
		return err
	}
	work(mutex.Held)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return mutex.Unlock(ctx)
}

// work reads the clock before it asks whether the lock is held, so that no delay of this process counts against it.
func work(held func() bool) {
	now := monotonic()
	for ; held(); now = monotonic() {
		step(now)
	}
	for end := now + must(time.ParseDuration(os.Args[2])); now < end; now = monotonic() {
		step(now)
	}
}

func step(now time.Duration) {
	fmt.Println(now.Nanoseconds())
	time.Sleep(5 * time.Millisecond)
}

func monotonic() time.Duration {
	var now unix.Timespec
	return time.Duration(must(&now, unix.ClockGettime(unix.CLOCK_MONOTONIC, &now)).Nano())
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
