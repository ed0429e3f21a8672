package credentials

import (
	"crypto/sha256"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"lockd/internal/product/safefile"
)

// files are those from which a policy was read, as they were then.
type files []fingerprint

// fingerprint is the hash of a file's content, or of the reason why the file could not be read.
type fingerprint struct {
	path    string
	sum     hash
	failure bool
}

// read returns the text of a file, and records its fingerprint. The file is in UTF-8 or, with its byte-order mark, in
// UTF-16. Invalid bytes become replacement characters, which are harmless in a comment, and refused in a value.
func (f *files) read(path string) (string, error) {
	content, found, err := readFile(path)
	*f = append(*f, found)
	if err != nil {
		return "", err
	}
	return validText(decode(content)), nil
}

// decode removes a byte-order mark, and converts UTF-16.
func decode(content []byte) string {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), content) // it replaces what is invalid
	return string(text)
}

func validText(text string) string { return strings.ToValidUTF8(text, string(utf8.RuneError)) }

// changed reports whether reading the files again gives another result.
func (f files) changed() bool {
	return slices.ContainsFunc(f, func(before fingerprint) bool {
		_, now, _ := readFile(before.path) // the fingerprint covers the error
		return now != before
	})
}

func readFile(path string) ([]byte, fingerprint, error) {
	content, err := safefile.Read(path, maxFileMiB)
	if err != nil {
		return nil, fingerprint{path: path, sum: sha256.Sum256([]byte(err.Error())), failure: true}, err
	}
	return content, fingerprint{path: path, sum: sha256.Sum256(content)}, nil
}
