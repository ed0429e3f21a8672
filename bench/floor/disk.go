package floor

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	members = 3
	sector  = 512
	logSize = 64 << 20 // of zeros that are on the disk, as in a log that was reserved
)

// Disk measures the disk alone: three logs write a command at the same time, until two of them have fsynced it.
func Disk(folder string, size int, duration time.Duration) ([]time.Duration, error) {
	files := make([]*os.File, members)
	for i := range files {
		file, err := zeroed(filepath.Join(folder, "disk-"+string(rune('a'+i))))
		if err != nil {
			return nil, err
		}
		defer file.Close() //nolint:errcheck // what it holds is of no use
		files[i] = file
	}
	var took []time.Duration
	end := time.Now().Add(duration)
	for n := int64(0); time.Now().Before(end); n++ {
		majority, err := writeAll(files, make([]byte, max(size, 128)), n*sector%(logSize-sector))
		if err != nil {
			return nil, err
		}
		took = append(took, majority)
	}
	return took, nil
}

// writeAll writes to all files and fsyncs them. It returns how long a majority of them took.
func writeAll(files []*os.File, data []byte, at int64) (time.Duration, error) {
	took, errs := make([]time.Duration, len(files)), make([]error, len(files))
	var writing sync.WaitGroup
	began := time.Now()
	for i, file := range files {
		writing.Go(func() {
			_, err := file.WriteAt(data, at)
			errs[i] = errors.Join(err, unix.Fdatasync(int(file.Fd())))
			took[i] = time.Since(began)
		})
	}
	writing.Wait()
	slices.Sort(took)
	return took[len(took)/2], errors.Join(errs...)
}

func zeroed(path string) (*os.File, error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	zeros := make([]byte, 1<<20)
	for at := int64(0); at < logSize; at += int64(len(zeros)) {
		if _, err := file.WriteAt(zeros, at); err != nil {
			return nil, errors.Join(err, file.Close())
		}
	}
	return file, file.Sync()
}
