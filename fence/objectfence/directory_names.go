package objectfence

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"strings"
)

// maxFileName is the limit of the usual file systems, in bytes.
const maxFileName = 255

// fileName returns the name of a key's file. In an escaped key, two hexadecimal digits follow each "%". So names with
// any other "%" are free for the store's own use.
func fileName(key string) string {
	if key == "." || key == ".." {
		return "%" + key
	}
	return shorten(url.PathEscape(key))
}

// shorten replaces the end of a name that is too long by a hash of the whole name.
func shorten(name string) string {
	if len(name) <= maxFileName {
		return name
	}
	suffix := "%-" + hash([]byte(name))
	return name[:maxFileName-len(suffix)] + suffix
}

// checkCase fails if the name leads to a file only because the file system ignores case, as that of macOS does. Two
// keys would then share a document and a mark.
func checkCase(directory fs.FS, name string) error {
	otherCase := strings.ToUpper(name)
	if otherCase == name {
		otherCase = strings.ToLower(name)
	}
	if _, err := fs.Stat(directory, otherCase); otherCase == name || errors.Is(err, fs.ErrNotExist) {
		return nil // which spares reading the directory
	}
	entries, err := fs.ReadDir(directory, ".")
	for _, entry := range entries {
		if entry.Name() == name {
			return nil
		}
		if strings.EqualFold(entry.Name(), name) {
			err = fmt.Errorf("the file system ignores case, and takes %q for %q", name, entry.Name())
		}
	}
	return err
}
