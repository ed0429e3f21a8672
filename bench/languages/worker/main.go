// Command worker is the Go worker of deployment.py: it does jobs under one lock until it is killed.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"lockd/client"
)

func main() {
	c, err := client.New(os.Args[1:])
	for err == nil {
		err = c.Do(context.Background(), "shared", func(context.Context) error {
			fmt.Println("begins")
			time.Sleep(50 * time.Millisecond)
			fmt.Println("ends")
			return nil
		})
	}
	log.Fatal(err)
}
