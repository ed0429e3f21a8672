// Package tidy has the project's rules that a compiler does not check: which package may import which, what a pure
// package must not use, what was released and has to stay, and how comments and pages are written. It has tests only.
package tidy
