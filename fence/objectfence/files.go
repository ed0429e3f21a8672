package objectfence

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// writeSynced creates a file with the owner and the permissions of the file at template, if there is one.
func writeSynced(path string, body io.Reader, template string) error {
	permissions := fs.FileMode(0o666)
	like, err := os.Stat(template)
	if err == nil {
		permissions = 0o600 // until the file has its group
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, permissions)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, body)
	if err == nil && like != nil {
		copyOwner(file, like)
		err = file.Chmod(like.Mode().Perm())
	}
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, removeIfExists(path))
	}
	return nil
}

// makeSubdirectory creates a directory unless it exists. It gets the owner and the mode of its parent, whatever the
// umask is, so that all users of the store can write to it.
func makeSubdirectory(path string) error {
	parent, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return err
	}
	if err := os.Mkdir(path, parent.Mode()); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	directory, err := os.Open(path)
	if err != nil {
		return err
	}
	copyOwner(directory, parent)
	return errors.Join(directory.Chmod(parent.Mode()), directory.Close())
}

func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
