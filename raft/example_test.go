package raft_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"lockd/raft"
	"lockd/wal"
)

// replica is one of the members that keep a map. Its fields belong to the goroutine of run, and other goroutines send
// functions to its inbox.
type replica struct {
	id        raft.ID
	directory wal.FS
	inbox     chan func()
	cluster   map[raft.ID]*replica
	ended     chan struct{}

	log   *wal.Log
	node  *raft.Node // nil: run must end
	began time.Time  // the zero of the node's clock
	pairs map[string]string
	puts  map[raft.Index]func(error) // by index: called when the entry there is committed
	gets  map[uint64]func(error)     // by ID of the read
	asked uint64
}

// start starts the replica from its disk.
func (r *replica) start() {
	log, recovered, err := wal.Open(r.directory, wal.Options{Member: r.id})
	check(err)
	config := raft.DefaultConfig(r.id, recovered.Identity.Incarnation, rand.Uint64())
	r.log, r.node, r.began = log, raft.New(config, recovered.Stored, 0), time.Now()
	r.puts, r.gets, r.ended = map[raft.Index]func(error){}, map[uint64]func(error){}, make(chan struct{})
	r.install(recovered.Stored.Snapshot)
	go r.run()
}

func (r *replica) stop() {
	r.inbox <- func() { r.node = nil }
	<-r.ended
}

// run gives inputs to the node, and carries out its output.
func (r *replica) run() {
	for r.node != nil {
		select {
		case happen := <-r.inbox:
			happen()
		case <-time.After(r.node.Deadline() - r.now()):
			r.node.Step(r.now(), raft.Timeout{})
		}
		for r.node != nil && r.drain() {
		}
	}
	check(r.log.Close())
	close(r.ended)
}

func (r *replica) now() time.Duration { return time.Since(r.began) }

// drain returns whether there may be more to do.
func (r *replica) drain() bool {
	var output raft.Output
	r.node.Drain(&output)
	for _, envelope := range output.Send {
		r.send(envelope)
	}
	if output.Install != nil {
		r.install(*output.Install)
	}
	for _, entry := range output.Commit {
		r.apply(entry)
	}
	for _, read := range output.Reads {
		finish(r.gets, read.ID, nil)
	}
	for _, id := range output.Refused {
		finish(r.gets, id, raft.ErrNoLeader)
	}
	if r.node.Role() != raft.Leader {
		for index := range r.puts {
			finish(r.puts, index, errors.New("the leader has changed: the pair was put, or not"))
		}
	}
	if output.Record.Sequence == 0 {
		r.compact()
		return false
	}
	check(r.log.Append(output.Record))
	check(r.log.Sync())
	r.node.Step(r.now(), raft.Persisted{Sequence: output.Record.Sequence})
	return true
}

// send stands for a network. A message may be lost, but the node must learn of it.
func (r *replica) send(envelope raft.Envelope) {
	to := r.cluster[envelope.To]
	select {
	case to.inbox <- func() { to.node.Step(to.now(), raft.Receive{Envelope: envelope}) }:
	default:
		r.node.Step(r.now(), raft.Unreachable{Member: envelope.To})
	}
}

// apply changes the map by a command, which is a JSON object of the changed pairs. Entries of other kinds belong to the
// cluster.
func (r *replica) apply(entry raft.Entry) {
	if entry.Kind == raft.KindCommand {
		check(json.Unmarshal(entry.Data, &r.pairs))
	}
	finish(r.puts, entry.Index, nil)
}

// install replaces the map by a snapshot, from this disk or from the leader. That of a new cluster has no data.
func (r *replica) install(snapshot raft.Snapshot) {
	r.pairs = map[string]string{}
	if len(snapshot.Data) > 0 {
		check(json.Unmarshal(snapshot.Data, &r.pairs))
	}
}

// compact sometimes saves the map, so that the log can be shortened.
func (r *replica) compact() {
	applied := r.node.Status().Applied
	if applied < r.node.Latest().Index+10 || applied > r.node.Covered() {
		return
	}
	snapshot := r.node.SnapshotAt(applied)
	snapshot.Data, _ = json.Marshal(r.pairs)
	check(r.log.SaveSnapshot(snapshot))
	check(r.log.Release(snapshot.Index))
	r.node.Step(r.now(), raft.Snapshotted{Snapshot: snapshot})
}

// put returns when the pair is on the disks of a majority. Only the leader accepts it.
func (r *replica) put(key, value string) error {
	done := make(chan error, 1)
	r.inbox <- func() {
		command, _ := json.Marshal(map[string]string{key: value})
		index, err := r.node.Propose(r.now(), command)
		if err != nil {
			done <- err
			return
		}
		r.puts[index] = func(err error) { done <- err }
	}
	return <-done
}

// get returns the latest value. It works at any member, because the member asks the leader which index it must reach
// first.
func (r *replica) get(key string) (value string, err error) {
	done := make(chan error, 1)
	r.inbox <- func() {
		r.asked++
		if err := r.node.Read(r.now(), r.asked, raft.ByRound); err != nil {
			done <- err
			return
		}
		r.gets[r.asked] = func(err error) {
			value = r.pairs[key]
			done <- err
		}
	}
	err = <-done
	return value, err
}

func finish[K comparable](waiting map[K]func(error), key K, err error) {
	if done := waiting[key]; done != nil {
		delete(waiting, key)
		done(err)
	}
}

func check(err error) {
	if err != nil {
		panic(err) // mostly of the disk, whose content is unknown until the log is opened again
	}
}

// Three members keep a map, each in its own directory.
func Example() {
	root, err := os.MkdirTemp("", "map")
	check(err)
	defer os.RemoveAll(root)
	cluster, directories := map[raft.ID]*replica{}, map[raft.ID]wal.FS{}
	for id := raft.ID(1); id <= 3; id++ {
		path := filepath.Join(root, fmt.Sprint(id))
		check(os.Mkdir(path, 0o700))
		directories[id] = wal.OS(path)
		cluster[id] = &replica{id: id, directory: directories[id], inbox: make(chan func(), 1000), cluster: cluster}
	}
	check(wal.Bootstrap(directories)) // bootstraps the cluster, unless that is done
	for _, r := range cluster {
		r.start()
	}

	// There may be no leader yet, or a new one, so requests are repeated.
	retry := func(do func() error) {
		for do() != nil {
			<-time.After(10 * time.Millisecond)
		}
	}
	put := func(key, value string, members ...raft.ID) {
		retry(func() (err error) {
			for _, id := range members {
				if err = cluster[id].put(key, value); err == nil {
					return nil
				}
			}
			return err
		})
	}
	get := func(key string, member raft.ID) (value string) {
		retry(func() (err error) {
			value, err = cluster[member].get(key)
			return err
		})
		return value
	}

	put("sky", "blue", 1, 2, 3)
	cluster[3].stop()
	for i := range 25 {
		put("sheep", fmt.Sprint(i+1), 1, 2)
	}
	cluster[3].start()
	fmt.Println("Member 3 was away, and counts", get("sheep", 3), "sheep.")

	for _, r := range cluster {
		r.stop()
	}
	for _, r := range cluster {
		r.start()
	}
	fmt.Println("All have restarted, and the sky is", get("sky", 2)+".")
	for _, r := range cluster {
		r.stop()
	}
	// Output:
	// Member 3 was away, and counts 25 sheep.
	// All have restarted, and the sky is blue.
}
