//go:build !unix

package objectfence

import (
	"io/fs"
	"os"
)

func copyOwner(*os.File, fs.FileInfo) {}
