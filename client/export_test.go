package client

import "time"

// WithDenialPatience sets for how long a denied call is tried again.
func WithDenialPatience(patience time.Duration) Option {
	return func(s *settings) { s.denialPatience = patience }
}
