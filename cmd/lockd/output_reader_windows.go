package main

import "io"

// readerIsGone is false, because on Windows only a write tells that.
func readerIsGone(io.Writer) bool { return false }
