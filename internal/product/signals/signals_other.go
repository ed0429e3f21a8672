//go:build unix && !linux

package signals

import "os"

func systemEnding() []os.Signal { return unixEnding() }
