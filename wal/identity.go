package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"time"

	"lockd/raft"
)

// ClusterID names a cluster. Zero: the cluster is not formed yet.
type ClusterID [16]byte

func (c ClusterID) String() string { return fmt.Sprintf("%x", c[:]) }

// Identity says which cluster and member a directory belongs to.
type Identity struct {
	Cluster     ClusterID
	Member      raft.ID
	Incarnation uint64 // a random number, drawn when the directory is first used
	// Promised is the one membership that this directory has agreed to bootstrap a cluster with: see Log.Promise.
	// Empty: there is no promise, or the cluster is formed.
	Promised raft.Membership

	lease      time.Duration // the longest raft.Record.Lease
	rolledBack bool          // raft.Record.RolledBack
}

// Formed reports whether the cluster exists and this directory belongs to it.
func (i Identity) Formed() bool { return i.Cluster != ClusterID{} }

// storedIdentity is the content of identityFile.
type storedIdentity struct {
	Identity
	tip    tip
	uneven bool // the file has one copy, as old ones do, or a crash has left two different ones
}

// identityFile holds one sector, twice: no other member has its content, so one copy may be corrupted. The file is
// replaced by a rename until the cluster is formed, and overwritten in place afterwards. Old files have one copy.
//
//	magic 8 | format 4 | cluster 16 | member 8 | incarnation 8 | length 4 | promised or tip | zeros | lease 8 | check 4
//
// Until the cluster is formed, the length is that of the promised membership, in bytes, encoded as in a log's entry.
// Afterwards it is zero, and the tip follows, where releases up to 0.5.0 write zeros and read nothing.
//
// The lease is in nanoseconds. A file without a lease has format 1, with zeros in its place. A binary that would forget
// the lease refuses format 2. Format 3 has the same fields, and says that the directory is an old copy whose log is not
// repaired yet. The check is the CRC32C of everything before it. Magic, format and check keep their places in every
// later format, so that a flipped bit is never mistaken for a newer version.
const (
	identityFile  = "identity"
	identityMagic = "lockd-id"
	identitySize  = 2 * sectorSize
	leaseOffset   = sectorSize - 4 - 8

	formatVersion  = 1
	leaseFormat    = 2
	rollbackFormat = 3
)

// MaxMembers is how many members a promised membership may have: as many as fit into the sector.
const MaxMembers = (leaseOffset - 8 - 4 - 16 - 8 - 8 - 4) / 16

// maxPromise is the length of the encoded membership at most, in bytes.
const maxPromise = 16 * MaxMembers

func encodeIdentity(identity storedIdentity) []byte {
	format := uint32(formatVersion)
	if identity.lease > 0 {
		format = leaseFormat
	}
	if identity.rolledBack {
		format = rollbackFormat
	}
	buffer := make([]byte, 0, sectorSize)
	buffer = append(buffer, identityMagic...)
	buffer = binary.LittleEndian.AppendUint32(buffer, format)
	buffer = append(buffer, identity.Cluster[:]...)
	buffer = binary.LittleEndian.AppendUint64(buffer, uint64(identity.Member))
	buffer = binary.LittleEndian.AppendUint64(buffer, identity.Incarnation)
	promised := raft.AppendMembership(nil, identity.Promised)
	buffer = append(binary.LittleEndian.AppendUint32(buffer, uint32(len(promised))), promised...)
	if len(promised) == 0 {
		buffer = appendTip(buffer, identity.tip)
	}
	buffer = append(buffer, zeroSector[:leaseOffset-len(buffer)]...)
	sector := appendCheck(binary.LittleEndian.AppendUint64(buffer, uint64(identity.lease)))
	return append(sector, sector...)
}

func appendCheck(buffer []byte) []byte {
	return binary.LittleEndian.AppendUint32(buffer, crc32.Checksum(buffer, castagnoli))
}

// decodeIdentity returns the first intact copy, and the damage of the other one, if there is any.
func decodeIdentity(file []byte) (storedIdentity, *DamageError, error) {
	const damagedCopy = "one of two copies is not as it was written"
	first, err := decodeIdentitySector(file[:min(sectorSize, len(file))])
	if len(file) != identitySize {
		return first, nil, err
	}
	second, wrong := decodeIdentitySector(file[sectorSize:])
	switch {
	case errors.Is(err, ErrNewerFormat) || wrong == nil && err == nil:
		return first, nil, err
	case err == nil:
		return first, &DamageError{File: identityFile, Offset: sectorSize, Reason: damagedCopy}, nil
	case wrong == nil:
		return second, &DamageError{File: identityFile, Reason: damagedCopy}, nil
	}
	return storedIdentity{}, nil, err
}

func decodeIdentitySector(file []byte) (storedIdentity, error) {
	damaged := &DamageError{File: identityFile, Reason: "not as it was written"}
	if len(file) != sectorSize || !bytes.HasPrefix(file, []byte(identityMagic)) {
		return storedIdentity{}, damaged
	}
	if binary.LittleEndian.Uint32(file[sectorSize-4:]) != crc32.Checksum(file[:sectorSize-4], castagnoli) {
		return storedIdentity{}, damaged
	}
	in := decoder{rest: file[len(identityMagic):]}
	format := in.uint32()
	if format > rollbackFormat {
		return storedIdentity{}, fmt.Errorf("%w: its format is %d, this version reads up to %d", ErrNewerFormat, format, rollbackFormat)
	}
	identity := Identity{Cluster: ClusterID(in.bytes(16)), Member: raft.ID(in.uint64()), Incarnation: in.uint64()}
	identity.rolledBack = format == rollbackFormat
	promised, err := raft.DecodeStoredMembership(in.bytes(int(min(in.uint32(), maxPromise+1))))
	identity.Promised, identity.lease = promised, time.Duration(binary.LittleEndian.Uint64(file[leaseOffset:]))
	if err != nil || identity.Member == 0 || identity.Incarnation == 0 || identity.lease < 0 {
		return storedIdentity{}, damaged
	}
	stored := storedIdentity{Identity: identity}
	if len(promised.Members) == 0 {
		stored.tip = in.tip()
	}
	return stored, nil
}

// readIdentity returns false if there is no identity: only a directory that was never used may lack one.
func readIdentity(directory FS) (storedIdentity, *DamageError, bool, error) {
	file, err := readFile(directory, identityFile)
	if errors.Is(err, fs.ErrNotExist) {
		return storedIdentity{}, nil, false, nil
	}
	if err != nil {
		return storedIdentity{}, nil, false, err
	}
	identity, damaged, err := decodeIdentity(file)
	identity.uneven = len(file) != identitySize || !bytes.Equal(file[:sectorSize], file[sectorSize:])
	return identity, damaged, true, err
}

// check compares the identity with the one that the caller expects.
func (i Identity) check(options Options) error {
	if i.Member != options.Member {
		return fmt.Errorf("%w: it is member %d's, not %d's", ErrWrongMember, i.Member, options.Member)
	}
	if options.Cluster != (ClusterID{}) && i.Formed() && i.Cluster != options.Cluster {
		return fmt.Errorf("%w: it is of %v, not of %v", ErrWrongCluster, i.Cluster, options.Cluster)
	}
	return nil
}
