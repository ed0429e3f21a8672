// This file adds the style "Do" to holder.go.
package main

import (
	"context"
	"time"

	"lockd/client"
)

func init() {
	styles["Do"] = func(c *client.Client, name string, ttl time.Duration) error {
		return repeat(func() error {
			return c.Locks(client.TTL(ttl)).Do(context.Background(), name, func(ctx context.Context) error {
				work(func() bool { return ctx.Err() == nil })
				return nil
			})
		})
	}
}
