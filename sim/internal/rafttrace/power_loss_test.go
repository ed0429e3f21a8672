package rafttrace

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/sim/disk"
)

// fixed is a source that always draws the same number.
type fixed uint64

func (f fixed) Uint64() uint64 { return uint64(f) }

// durableDisk returns a disk with the durable files a and b, of four sectors each.
func durableDisk(t *testing.T, draws fixed) *disk.Disk {
	d := disk.New(rand.New(draws))
	for _, name := range []string{"a", "b"} {
		f, err := d.Create(name)
		require.NoError(t, err)
		require.NoError(t, errors.Join(f.Allocate(4*disk.SectorSize), f.Sync(), d.SyncDir()))
	}
	return d
}

func TestAPowerLossNamesTheBytesThatWereNotFsynced(t *testing.T) {
	const losesWrites = 0
	d := durableDisk(t, losesWrites)
	require.Empty(t, DescribePowerLoss(d, d.Crash))
	f, err := d.Open("b")
	require.NoError(t, err)
	_, err = f.WriteAt([]byte("lost"), 600)
	require.NoError(t, err)
	require.Equal(t, "undoes writes between bytes 512 and 1024 of b (no fsync made them durable)", DescribePowerLoss(d, d.Crash))
}

func TestAPowerLossNamesTheChangesOfTheDirectoryThatWereNotFsynced(t *testing.T) {
	const losesNames = math.MaxUint64
	d := durableDisk(t, losesNames)
	_, err := d.Create("new")
	require.NoError(t, errors.Join(err, d.Rename("a", "c"), d.Remove("b")))
	require.Regexp(t, "^undoes the renaming of a to c .*; undoes the creation of new .*; brings back the removed file b ",
		DescribePowerLoss(d, d.Crash))
}
