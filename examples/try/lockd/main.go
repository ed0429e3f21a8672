// Lockd is a driver of chaos try for the Go client. Its arguments are the servers, such as 127.0.0.1:7400.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"lockd/client"
)

func main() {
	c, err := client.New(os.Args[1:])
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
