package objectfence

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestKeysThatDifferInCaseShareNoFile(t *testing.T) {
	require.NoError(t, checkCase(fstest.MapFS{"REPORT": {}, "report": {}}, "report"))
	directory := caseless{fstest.MapFS{"report": {}}}
	require.NoError(t, checkCase(directory, "report"))
	for _, name := range []string{"Report", "REPORT"} {
		require.ErrorContains(t, checkCase(directory, name), "ignores case")
	}
}

// caseless is a file system that ignores case. Its files have names in lower case.
type caseless struct{ fs.FS }

func (c caseless) Open(name string) (fs.File, error) { return c.FS.Open(strings.ToLower(name)) }
