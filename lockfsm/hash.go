package lockfsm

import (
	"encoding/binary"
	"math/bits"
)

// hash accumulates 64-bit words. It protects against accidents, not attacks: a client that makes two commands collide
// under one sequence number only deceives itself.
type hash uint64

// The digits of the golden ratio and of the square root of two: odd, with their ones well spread.
const (
	hashSeed       hash   = 0x9e3779b97f4a7c15
	hashMultiplier uint64 = 0x6a09e667f3bcc909
)

func (h hash) word(w uint64) hash {
	high, low := bits.Mul64(uint64(h)^w, hashMultiplier)
	return hash(high ^ low ^ bits.RotateLeft64(uint64(h), 29) ^ w)
}

// hashText adds a text and its length, so that moving bytes between two adjacent texts changes the hash.
func hashText[T ~string | ~[]byte](h hash, text T) hash {
	h = h.word(uint64(len(text)))
	for ; len(text) >= 8; text = text[8:] {
		h = h.word(binary.LittleEndian.Uint64([]byte(text[:8])))
	}
	if len(text) == 0 {
		return h
	}
	var last uint64
	for i := range len(text) {
		last |= uint64(text[i]) << (8 * i)
	}
	return h.word(last)
}
