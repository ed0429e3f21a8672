//go:build !linux || race || msan || asan

package poller

func forbidRings(*Poller) {}
