package wal

// Peek returns the identity of a directory and the index of its newest snapshot, or the error with which Open would
// refuse that identity. The rest of the result is empty. Peek takes no lock and writes nothing, so it may be called
// while a member uses the directory.
func Peek(directory FS, options Options) (Recovered, error) {
	files, err := list(directory)
	if err != nil {
		return Recovered{}, err
	}
	stored, _, _, err := checkedIdentity(directory, options, files)
	recovered := Recovered{Identity: stored.Identity}
	if stored.Formed() {
		recovered.Stored.Snapshot.Index = files.newestSnapshot()
	}
	return recovered, err
}
