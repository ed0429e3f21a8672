package lockfsm_test

import (
	"bytes"
	"errors"
	"slices"

	"lockd/lockfsm"
)

// encode writes a command in the version in force, or in an earlier one, as a leader does that has not applied the last
// Upgrade yet.
func (d *drill) encode(command lockfsm.Command) []byte {
	version := pick(d, d.Version, d.anyVersion(d.Version))
	if !version.Supports(command) {
		version = d.Version
	}
	data := version.Encode(nil, command)
	if upgrade, is := command.(lockfsm.Upgrade); is {
		version = max(version, upgrade.To)
	}
	if needs := lockfsm.CommandNeeds(data); needs != version {
		d.fail("%T%+v is said to need version %d, and needs version %d", command, command, needs, version)
	}
	return data
}

// checkDamagedCommand gives the decoder and the machine bytes that no leader of this version writes.
func (d *drill) checkDamagedCommand() {
	if d.command == nil {
		return
	}
	valid := d.encode(d.command)
	d.checkDecoder("command", valid, func(data []byte) ([]byte, error) {
		command, err := lockfsm.Decode(data)
		if err != nil {
			return nil, err
		}
		return lockfsm.Version(data[0]).Encode(nil, command), nil
	})
	_, err := lockfsm.Decode(d.Version.Encode(nil, lockfsm.Upgrade{To: lockfsm.Newest + 1}))
	d.checkTooNew("an Upgrade", err)
	digest, unreadable := d.machine.Digest(), pick(d, valid[:len(valid)-1], (d.Version+1).Encode(nil, lockfsm.Clock{}))
	if d.machine.Apply(d.Revision+1, d.Time, unreadable, &lockfsm.Applied{}) == nil || d.machine.Digest() != digest {
		d.fail("the machine applies the bytes %x", unreadable)
	}
}

// checkDecoder checks that damaged bytes are refused with an error that says what and where. Changed bytes may be
// another valid value. Each value has one encoding, so recode must then return them as they are.
func (d *drill) checkDecoder(what string, valid []byte, recode func([]byte) ([]byte, error)) {
	_, err := recode(append(slices.Clone(valid), 0))
	d.same("the error for a byte too many", err, &lockfsm.FormatError{What: what, Offset: len(valid), Cause: lockfsm.ErrTrailing})
	cut := d.Below(len(valid))
	if _, err = recode(valid[:cut:cut]); !errors.Is(err, lockfsm.ErrTruncated) && !errors.Is(err, lockfsm.ErrLength) {
		d.fail("a %s is cut after %d of %d bytes, and the error is: %v", what, cut, len(valid), err)
	}
	_, err = recode(append([]byte{byte(lockfsm.Newest + 1)}, valid[1:]...))
	d.checkTooNew("a "+what, err)
	for range 4 {
		changed, at := slices.Clone(valid), d.Below(len(valid))
		changed[at] = pick(d, 0, 0xff, changed[at]+1, changed[at]-1, changed[at]^0x80)
		again, err := recode(changed)
		format, refused := errors.AsType[*lockfsm.FormatError](err)
		if !refused && !bytes.Equal(again, changed) || refused && (format.What != what || format.Offset > len(changed)) {
			d.fail("byte %d of a %s is changed, which is neither a valid one nor refused as it should be: %+v", at, what, err)
		}
	}
}

func (d *drill) checkTooNew(what string, err error) {
	tooNew, _ := errors.AsType[*lockfsm.VersionError](err)
	d.same("the error for "+what+" of the next version", tooNew, &lockfsm.VersionError{Needed: lockfsm.Newest + 1, Supported: lockfsm.Newest})
	d.same("whether that error is ErrVersion", errors.Is(err, lockfsm.ErrVersion), true)
}

// restore replaces the machine or its replica by one that is restored from a snapshot.
func (d *drill) restore() {
	snapshot := d.machine.Snapshot()
	data := snapshot.Encode()
	d.same("the position of a snapshot", both(snapshot.Revision(), lockfsm.SnapshotNeeds(data)), both(d.Revision, d.Version))
	restored := d.restoreFrom(data)
	if !bytes.Equal(data, d.replica.Snapshot().Encode()) || !bytes.Equal(data, restored.Snapshot().Encode()) {
		d.fail("equal states have different snapshots")
	}
	if d.replica = restored; d.oneIn(2) {
		d.machine, d.replica = d.replica, d.machine
	}
	if len(data) > 4<<10 {
		return
	}
	d.checkDigestCoversCommands(data)
	d.checkDecoder("snapshot", data, func(data []byte) ([]byte, error) {
		m, err := lockfsm.Restore(data)
		if err != nil {
			return nil, err
		}
		return m.Snapshot().Encode(), nil
	})
}

func (d *drill) restoreFrom(data []byte) *lockfsm.Machine {
	m, err := lockfsm.Restore(data)
	d.must("Restore", err)
	return m
}

// checkDigestCoversCommands lets two copies of a state apply commands that differ in one byte and have one answer.
func (d *drill) checkDigestCoversCommands(snapshot []byte) {
	owner := []byte("an owner of some length")[d.Below(20):]
	digestAfter := func() uint64 {
		m := d.restoreFrom(snapshot)
		command := d.Version.Encode(nil, lockfsm.Open{TTL: lockfsm.MinTTL, Owner: string(owner)})
		d.must("Apply", m.Apply(d.Revision+1, d.Time, command, &lockfsm.Applied{}))
		return m.Digest()
	}
	first := digestAfter()
	if owner[d.Below(len(owner))]++; digestAfter() == first {
		d.fail("two different commands lead to one digest")
	}
}

// frozen is a snapshot, with its encoding at the time when it was taken.
type frozen struct {
	snapshot *lockfsm.Snapshot
	encoding []byte
}

// freeze checks that the last snapshot has not changed while the machine went on, and takes a new one.
func (d *drill) freeze() {
	if old := d.frozen; old.snapshot != nil && !bytes.Equal(old.snapshot.Encode(), old.encoding) {
		d.fail("the snapshot of entry %d has changed", old.snapshot.Revision())
	}
	snapshot := d.machine.Snapshot()
	d.frozen = frozen{snapshot, snapshot.Encode()}
}
