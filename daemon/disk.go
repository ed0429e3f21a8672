package daemon

import (
	"errors"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"lockd/raft"
	"lockd/wal"
)

const (
	roomInterval = 100 * time.Millisecond // how often a full disk is checked for free space
	markDelay    = 100 * time.Millisecond // how long the log must be idle before it gets a mark
)

// disk makes records durable. Its goroutine is the only one that appends to the log.
type disk struct {
	log    *wal.Log
	inbox  *inbox
	meters *meters
	logger *slog.Logger
	wake   chan struct{}
	stop   chan struct{}

	mutex         sync.Mutex
	queue         []raft.Record
	releaseQueued raft.Index // the log may delete entries up to here
	waitingSince  time.Time  // since when records wait while none becomes durable; zero: none waits

	// The fields below belong to the goroutine.
	pending        []raft.Record    // taken from the queue, and not appended yet
	appended       uint64           // sequence of the latest record that was appended
	durable        uint64           // sequence of the latest durable record; lower only if the disk had no free space
	releaseThrough raft.Index       // the log is to delete entries up to here
	awaitingRoom   bool             // appended records found no free space: they are written again after roomInterval
	full           bool             // as last told to the server
	lastSync       time.Time        // when the latest fsync ended
	markTimer      <-chan time.Time // fires when the log may have become idle; nil: it has its mark
}

func newDisk(log *wal.Log, inbox *inbox, meters *meters, logger *slog.Logger) *disk {
	return &disk{
		log: log, inbox: inbox, meters: meters, logger: logger,
		wake: make(chan struct{}, 1), stop: make(chan struct{}),
	}
}

// add queues a record. It never blocks, and needs no bound of its own: consensus bounds what is in flight.
func (d *disk) add(record raft.Record) {
	d.mutex.Lock()
	d.queue = append(d.queue, record)
	if d.waitingSince.IsZero() {
		d.waitingSince = time.Now()
	}
	d.mutex.Unlock()
	d.signal()
}

// release lets the log delete the entries that a durable snapshot covers.
func (d *disk) release(index raft.Index) {
	d.mutex.Lock()
	d.releaseQueued = max(d.releaseQueued, index)
	d.mutex.Unlock()
	d.signal()
}

func (d *disk) signal() {
	select {
	case d.wake <- struct{}{}:
	default: // it is awake already
	}
}

func (d *disk) depth() int {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return len(d.queue)
}

// stalled is how long records have been waiting while none became durable.
func (d *disk) stalled() time.Duration {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.waitingSince.IsZero() {
		return 0
	}
	return time.Since(d.waitingSince)
}

// run works until stop is closed, and then finishes what is queued. An error stops the node, because after a failed
// write or fsync nobody knows what is durable. A full disk is no error: records that found no free space are written
// again.
func (d *disk) run() error {
	var retry <-chan time.Time // runs on over all wake-ups: a busy disk must look for free space, too
	for {
		if !d.awaitingRoom {
			if err := d.save(); err != nil {
				return err
			}
		}
		if d.full && retry == nil {
			retry = time.After(roomInterval)
		}
		select {
		case <-d.stop:
			if err := d.save(); err != nil {
				return err
			}
			return d.log.Mark()
		case <-d.wake:
		case <-d.markTimer:
			if err := d.markWhenIdle(); err != nil {
				return err
			}
		case <-retry:
			retry = nil
			if err := d.retryForRoom(); err != nil {
				return err
			}
		}
	}
}

// retryForRoom lets records that found no free space be written again. When they are durable, it reserves space for
// more.
func (d *disk) retryForRoom() error {
	if d.awaitingRoom {
		d.awaitingRoom = false
		return nil
	}
	if err := d.log.Reserve(); !errors.Is(err, wal.ErrDiskFull) {
		return err
	}
	return nil
}

// markWhenIdle writes the log's mark, if the log has been idle for long enough.
func (d *disk) markWhenIdle() error {
	d.markTimer = nil
	if left := time.Until(d.lastSync.Add(markDelay)); left > 0 {
		d.markTimer = time.After(left)
		return nil
	}
	return d.log.Mark()
}

// save makes the queued records durable, any number of them with one fsync.
//
// An fsync occupies its processor until Go's scheduler takes that away, and there may be only one processor. So the
// messages that the loop has handed out together with the records go first: the other members write while this one
// does.
func (d *disk) save() error {
	runtime.Gosched()
	d.takeQueue()
	lack := false
	for _, step := range []func() error{d.append, d.sync, d.releaseLog} {
		switch err := step(); {
		case errors.Is(err, wal.ErrDiskFull):
			lack = true
		case err != nil:
			return err
		}
	}
	d.awaitingRoom = d.appended > d.durable
	d.noteRoom(lack || d.log.Full())
	return nil
}

// noteProgress starts anew to measure how long records have been waiting.
func (d *disk) noteProgress() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.waitingSince = time.Time{}
	if len(d.queue)+len(d.pending) > 0 {
		d.waitingSince = time.Now()
	}
}

func (d *disk) takeQueue() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.pending = append(d.pending, d.queue...)
	clear(d.queue)
	d.queue = d.queue[:0]
	d.releaseThrough, d.releaseQueued = max(d.releaseThrough, d.releaseQueued), 0
}

// append passes records to the log until one finds no free space.
func (d *disk) append() (err error) {
	appended := 0
	for ; appended < len(d.pending); appended++ {
		record := &d.pending[appended]
		if err = d.log.Append(*record); err != nil {
			break
		}
		d.appended = record.Sequence
		if received := record.Snapshot; received != nil {
			d.release(received.Index)
		}
		d.meters.record(record)
	}
	left := copy(d.pending, d.pending[appended:])
	clear(d.pending[left:])
	d.pending = d.pending[:left]
	return err
}

// sync writes the appended records and makes them durable. If they find no free space, the log keeps them, and the
// server is not told that they are durable.
func (d *disk) sync() error {
	if d.appended == d.durable {
		return nil
	}
	began := time.Now()
	if err := d.log.Sync(); err != nil {
		return err
	}
	d.durable = d.appended
	d.inbox.persisted(d.durable)
	d.lastSync = time.Now()
	d.meters.sync.Observe(d.lastSync.Sub(began).Seconds())
	if d.markTimer == nil {
		d.markTimer = time.After(markDelay)
	}
	runtime.Gosched() // the calls that wait for this fsync go first
	defer d.noteProgress()
	return d.log.Prepare()
}

// releaseLog lets the log delete what no longer is needed.
func (d *disk) releaseLog() error {
	if d.releaseThrough == 0 {
		return nil
	}
	if err := d.log.Release(d.releaseThrough); err != nil {
		return err
	}
	d.releaseThrough = 0
	return nil
}

// noteRoom tells the server when the disk is full, and when it has free space again.
func (d *disk) noteRoom(full bool) {
	if full == d.full {
		return
	}
	d.full = full
	if full {
		d.logger.Error("disk full: commands are refused until there is free space")
	} else {
		d.logger.Info("disk has free space again")
	}
	d.inbox.postUrgent(raft.Room{Full: full})
}
