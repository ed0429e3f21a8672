package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	// unfinishedRecovery is the subdirectory in which a recovery writes. It exists until the recovery is complete.
	unfinishedRecovery = "recovery.unfinished"
	lostAndFound       = "lost+found"
	// searchDepth finds a member's directory also if its parent, with all members, was moved.
	searchDepth = 3
)

// checkPlacement refuses a data directory in which a slip of an operator would bootstrap a new cluster, whose tokens
// begin at 1 again.
func (c *Config) checkPlacement() error {
	directory, err := filepath.Abs(c.Directory)
	if err != nil {
		return err
	}
	parent := filepath.Dir(directory)
	for _, recovered := range []string{directory, parent, filepath.Dir(parent)} {
		if _, err := os.Lstat(filepath.Join(recovered, unfinishedRecovery)); err == nil {
			return fmt.Errorf("a recovery into %s has not finished: empty that directory, and run it again", recovered)
		}
	}
	entries, _ := os.ReadDir(directory) // opening the log reports an error
	if c.Join || holdsLog(entries) {
		return nil
	}
	return findMemberBelow(directory, entries, searchDepth)
}

func holdsLog(entries []fs.DirEntry) bool {
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), ".segment") }) &&
		slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == "identity" })
}

// findMemberBelow returns an error that names a subdirectory with a member's data. One that can't be read counts too:
// a directory that root has moved is often readable only by root.
func findMemberBelow(directory string, entries []fs.DirEntry, depth int) error {
	for _, e := range entries {
		if e.Type().IsRegular() || e.Name() == lostAndFound {
			continue
		}
		path := filepath.Join(directory, e.Name())
		below, err := os.ReadDir(path)
		switch {
		case holdsLog(below):
			return fmt.Errorf("it is empty, but its subdirectory %s holds a member's data. No new cluster is bootstrapped: "+
				"move those files up, or make that the data directory. If they are not needed, move them elsewhere", path)
		case errors.Is(err, fs.ErrPermission) && depth == searchDepth && !strings.HasPrefix(e.Name(), "."):
			return fmt.Errorf("it is empty, but its subdirectory %s may hold a member's data. No new cluster is bootstrapped: %w", path, err)
		case depth > 1:
			if err := findMemberBelow(path, below, depth-1); err != nil {
				return err
			}
		}
	}
	return nil
}
