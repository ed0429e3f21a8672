// Lockd is a driver of chaos try for the Go client. Its arguments are TCP addresses, such as 127.0.0.1:7400.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"lockd/client"
)

// dialGiven keeps the client from following the leader to its own address, past the proxies of chaos try. The other
// servers then relay its calls.
func dialGiven(ctx context.Context, address string) (net.Conn, error) {
	if !slices.Contains(strings.Split(strings.Join(os.Args[1:], ","), ","), address) {
		return nil, fmt.Errorf("%s is not among the arguments", address)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

func main() {
	c, err := client.New(os.Args[1:], client.WithDialer(dialGiven))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	var lock *client.Lock
	var request struct {
		Op, Name string
		TTLMs    int `json:"ttl_ms"`
		BusyMs   int `json:"busy_ms"`
	}
	for ctx, requests := context.Background(), json.NewDecoder(os.Stdin); requests.Decode(&request) == nil; {
		var err error
		answer := map[string]any{}
		switch request.Op {
		case "lock":
			if lock, err = c.Locks(client.TTL(time.Duration(request.TTLMs)*time.Millisecond)).Lock(ctx, request.Name); err == nil {
				answer["token"] = fmt.Sprint(lock.Token())
			}
		case "use":
			time.Sleep(time.Duration(request.BusyMs) * time.Millisecond)
			fallthrough
		case "held":
			answer["held"] = lock != nil && lock.Held()
		case "unlock":
			err = lock.Unlock(ctx)
		}
		if err != nil {
			answer["error"] = err.Error()
		}
		_ = json.NewEncoder(os.Stdout).Encode(answer)
	}
}
