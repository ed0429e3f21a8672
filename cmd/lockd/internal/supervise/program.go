package supervise

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strings"
)

// Program is a command line, ready to be run. The first argument is the program's name.
type Program struct {
	Path                   string
	Arguments, Environment []string
}

// NotFoundError says that there is no such program.
type NotFoundError struct{ error }

// Unwrap returns the cause.
func (e *NotFoundError) Unwrap() error { return e.error }

// NotRunnableError says that a program is there, and that the system can't run it.
type NotRunnableError struct{ error }

// Unwrap returns the cause.
func (e *NotRunnableError) Unwrap() error { return e.error }

// FindProgram returns the path of a program. It is called before the lock is taken: a command that can't run should not
// wait in a queue first, nor make others wait. A program in the current directory is run if PATH says so, as a shell
// does.
func FindProgram(name string) (string, error) {
	path, err := exec.LookPath(name)
	switch {
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, fs.ErrNotExist):
		return "", &NotFoundError{err}
	case err != nil && !errors.Is(err, exec.ErrDot):
		return "", &NotRunnableError{err}
	}
	return path, checkInterpreter(path)
}

// checkInterpreter finds out whether the interpreter exists that a script's first line names. The system would only say
// that there is no such file.
func checkInterpreter(path string) error {
	named, is := strings.CutPrefix(string(firstLine(path)), "#!")
	fields := strings.Fields(strings.TrimSuffix(named, "\r"))
	if !is || len(fields) == 0 {
		return nil
	}
	if _, err := os.Stat(fields[0]); errors.Is(err, fs.ErrNotExist) {
		return &NotRunnableError{fmt.Errorf("%s: its first line names %s to run it, which does not exist", path, fields[0])}
	}
	if strings.HasSuffix(named, "\r") && len(fields) == 1 {
		return &NotRunnableError{fmt.Errorf("%s: its lines end as on Windows, and %q does not exist: save it with Unix line ends", path, fields[0]+"\r")}
	}
	return nil
}

// isText tells a script from a program for another machine, as shells do: by its first line.
func isText(path string) bool { return !bytes.ContainsRune(firstLine(path), 0) }

// firstBytes is how much of a file the system reads to find its interpreter.
const firstBytes = 256

// firstLine is empty for a file that can't be read: running it gives the system's own error.
func firstLine(path string) []byte {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close() //nolint:errcheck // nothing was written
	text := make([]byte, firstBytes)
	n, _ := io.ReadFull(file, text)
	line, _, _ := bytes.Cut(text[:n], []byte("\n"))
	return line
}
