package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"lockd/internal/product/preflight"
	"lockd/internal/product/safefile"
	"lockd/wal"
)

func init() {
	preflight.Check = func(config, running any) error {
		c := config.(Config).withDefaults()
		d, _ := running.(*Daemon)
		return c.preflight(d)
	}
}

// preflight follows the steps of Start. It leaves the faults of a running node's directory to that node's other checks.
func (c *Config) preflight(running *Daemon) error {
	if err := c.validate(); err != nil {
		return fmt.Errorf("configuration: %w", err)
	}
	var recovered wal.Recovered
	if running == nil {
		var err error
		if recovered, err = c.peekLog(); err != nil {
			return fmt.Errorf("data directory %s: %w", c.Directory, err)
		}
	} else if c.Join || c.Above != 0 {
		// Unlike peekLog, this reads no segment into the page cache.
		recovered, _ = wal.Peek(wal.OS(c.Directory), wal.Options{Member: c.Member})
	}
	if err := c.checkDirectory(recovered); err != nil {
		return err
	}
	if running != nil && c.AccessRules == "" && running.needsItsRules() {
		return errors.New("access-rules was removed, so it would serve no client: put it back, or run lockd access disable")
	}
	return c.probeListeners(running)
}

// needsItsRules reports whether the node has access rules, and is known to serve no client without them.
func (d *Daemon) needsItsRules() bool {
	if d.config.AccessRules == "" {
		return false
	}
	v, err := d.observe(context.Background())
	return err == nil && v.rulesRequired
}

// peekLog is openLog without its effects.
func (c *Config) peekLog() (wal.Recovered, error) {
	if err := c.checkPlacement(); err != nil {
		return wal.Recovered{}, err
	}
	entries, err := os.ReadDir(c.Directory)
	if errors.Is(err, fs.ErrNotExist) {
		return wal.Recovered{}, safefile.Writable(nearestExisting(c.Directory))
	}
	if err := errors.Join(err, safefile.Writable(c.Directory)); err != nil {
		return wal.Recovered{}, err
	}
	for _, e := range entries {
		if name := e.Name(); name == "LOCK" || logFile.MatchString(name) && filepath.Ext(name) != ".new" {
			err := safefile.Writable(filepath.Join(c.Directory, name))
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // a running member deletes old files
				return wal.Recovered{}, err
			}
		}
	}
	return wal.Peek(wal.OS(c.Directory), wal.Options{Member: c.Member})
}

// nearestExisting returns path or its nearest parent that exists, which may be a dangling symbolic link.
func nearestExisting(path string) string {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) && filepath.Dir(path) != path {
		return nearestExisting(filepath.Dir(path))
	}
	return path
}
