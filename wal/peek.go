package wal

import (
	"lockd/internal/product/preflight"
	"lockd/raft"
)

func init() {
	preflight.PeekLog = func(directory string, member raft.ID) (any, error) {
		return peek(OS(directory), Options{Member: member})
	}
}

// peek is safe beside a running member, because the identity and the snapshots get their names by a rename.
func peek(directory FS, options Options) (Recovered, error) {
	files, err := list(directory)
	if err != nil {
		return Recovered{}, err
	}
	identity, _, _, err := checkedIdentity(directory, options, files)
	recovered := Recovered{Identity: identity}
	if n := len(files.snapshots); n > 0 && identity.Formed() {
		recovered.Stored.Snapshot.Index = files.snapshots[n-1]
	}
	return recovered, err
}
