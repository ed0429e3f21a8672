package ledger

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"lockd/internal/product/safefile"
)

// blockSize is the number of consecutive seeds that belong to one shard, and to one process at a time. If shards took
// single seeds in turn, the file would need a range for each seed.
const blockSize = 1000

// saveInterval bounds the work that a killed process loses.
const saveInterval = 2 * time.Second

// In the lock file, one byte guards the ledger's file, and one for each block follows it.
const fileByte, firstBlockByte = 0, 1

// Plan says what a process runs, and where it looks for seeds.
type Plan struct {
	Commit, Options string // Options are the flags that decide which run a seed means
	From            uint64
	Shard, Shards   uint64 // Shard counts from 0
	// Repeat also takes the seeds that another commit has run, or this commit with other options.
	Repeat bool
}

// Ledger is an open ledger. It is safe for concurrent use. A process must not open the same file twice.
type Ledger struct {
	path  string
	plan  Plan
	locks *os.File

	mutex   sync.Mutex
	content *content // as it was last read or written
	skipped seedSet  // the seeds of content that the plan leaves out
	next    uint64   // where the search for a seed goes on
	passed  Skipped
	claimed map[uint64]bool
	unsaved []result
	savedAt time.Time
}

// Open opens the ledger at path, and creates it if there is no such file. It never changes a file that it can't read.
func Open(path string, plan Plan) (*Ledger, error) {
	l := &Ledger{path: path, plan: plan, content: newContent(), next: plan.From, claimed: map[uint64]bool{}}
	err := l.reload() // first, so that no lock file appears beside a file that is not a ledger
	if err == nil {
		l.locks, err = openLockFile(path)
	}
	if err != nil {
		return nil, l.named(err)
	}
	if err := l.save(); err != nil { // a file that can't be written is reported before any work is done
		return nil, errors.Join(l.named(err), l.Close())
	}
	return l, nil
}

// openLockFile opens the lock file of a ledger. The ledger's own file can't hold locks, because each save replaces it.
func openLockFile(path string) (*os.File, error) {
	target, err := safefile.ResolveLinks(path)
	if err != nil {
		return nil, err
	}
	return os.OpenFile(target+".lock", os.O_RDWR|os.O_CREATE, 0o666)
}

// Close leaves the blocks of this process to others. It does not save.
func (l *Ledger) Close() error { return l.locks.Close() }

// Next returns the next seed of the plan that is neither in the ledger nor in a block of another process.
func (l *Ledger) Next() (uint64, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for {
		seed := l.skipped.nextMissing(l.next)
		l.skipTo(seed)
		block := seed / blockSize
		if l.claimed[block] {
			l.next = seed + 1
			return seed, nil
		}
		if ahead := (l.plan.Shard + l.plan.Shards - block%l.plan.Shards) % l.plan.Shards; ahead > 0 {
			l.next = (block + ahead) * blockSize // the next block of this shard
			continue
		}
		claimed, err := l.claim(block)
		if err != nil {
			return 0, l.named(err)
		}
		if !claimed {
			l.next = (block + 1) * blockSize
		}
	}
}

// Skipped are the seeds that Next has passed over because the ledger has them. They need not be consecutive.
type Skipped struct{ Count, First, Last uint64 }

func (l *Ledger) skipTo(seed uint64) {
	if seed <= l.next {
		return
	}
	if l.passed.Count == 0 {
		l.passed.First = l.next
	}
	l.passed.Count += seed - l.next
	l.passed.Last, l.next = seed-1, seed
}

// NotRepeated returns the seeds that were skipped although the plan has Repeat. Other plans ask only for new seeds.
func (l *Ledger) NotRepeated() Skipped {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if !l.plan.Repeat {
		return Skipped{}
	}
	return l.passed
}

// claim takes a block for this process. It returns false if another process has the block.
func (l *Ledger) claim(block uint64) (bool, error) {
	if locked, err := tryLockByte(l.locks, firstBlockByte+int64(block)); !locked {
		return false, err
	}
	l.claimed[block] = true
	return true, l.locked(l.reload) // a process that has exited since the last read may have run seeds of this block
}

// Record adds a seed that has a verdict, with its failure or nil. A failure is saved at once, and other results from
// time to time.
func (l *Ledger) Record(seed uint64, profile string, failure *Failure) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.unsaved = append(l.unsaved, result{seed, profile, failure})
	if failure == nil && time.Since(l.savedAt) < saveInterval {
		return nil
	}
	return l.named(l.save())
}

// Save writes all that was recorded to the file.
func (l *Ledger) Save() error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.named(l.save())
}

func (l *Ledger) save() error {
	return l.locked(func() error {
		if err := l.reload(); err != nil {
			return err
		}
		updated := l.content.clone() // the totals must not count what could not be written
		updated.add(l.plan.Commit, l.plan.Options, l.unsaved)
		if err := write(l.path, updated); err != nil {
			return err
		}
		l.content, l.unsaved, l.savedAt = updated, nil, time.Now()
		return nil
	})
}

// locked calls do while no other process reads or writes the file.
func (l *Ledger) locked(do func() error) error {
	if err := lockByte(l.locks, fileByte); err != nil {
		return err
	}
	return errors.Join(do(), unlockByte(l.locks, fileByte))
}

// reload reads what other processes have added. If the file is missing, the last known content stays.
func (l *Ledger) reload() error {
	c, err := read(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	l.content, l.skipped = c, c.total().Seeds
	if l.plan.Repeat {
		l.skipped = c.sum(func(c campaign) bool { return c.Commit == l.plan.Commit && c.Options == l.plan.Options }).Seeds
	}
	return nil
}

// named adds the ledger's path to an error, unless that is nil.
func (l *Ledger) named(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the ledger %s: %w", l.path, err)
}

// Count is a number of distinct seeds, and how many runs of them failed.
type Count struct{ Seeds, Failed uint64 }

// Totals is what a ledger has recorded.
type Totals struct {
	Commit, All Count // of the plan's commit, and of all commits
	Failures    []Failure
}

// Totals returns what the file held when it was last read or written.
func (l *Ledger) Totals() Totals {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	commit, all := l.content.sum(func(c campaign) bool { return c.Commit == l.plan.Commit }), l.content.total()
	return Totals{Count{commit.Seeds.count(), commit.Failed}, Count{all.Seeds.count(), all.Failed}, l.content.Failures}
}
