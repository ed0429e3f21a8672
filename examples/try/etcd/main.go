// Etcd is a driver of chaos try for etcd's mutex. Its arguments are the servers, such as 127.0.0.1:2379.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type request struct {
	Op, Name string
	TTLMs    int `json:"ttl_ms"`
	BusyMs   int `json:"busy_ms"`
}

type answer map[string]any

type driver struct {
	etcd    *clientv3.Client
	session *concurrency.Session
	mutex   *concurrency.Mutex // nil without a lock
}

func (d *driver) answer(ctx context.Context, r request) (_ answer, err error) {
	switch {
	case r.Op == "lock":
		if d.session, err = concurrency.NewSession(d.etcd, concurrency.WithTTL((r.TTLMs+999)/1000)); err != nil {
			return nil, err
		}
		mutex := concurrency.NewMutex(d.session, r.Name)
		if err := mutex.Lock(ctx); err != nil {
			return nil, errors.Join(err, d.session.Close())
		}
		d.mutex = mutex
		return answer{"token": fmt.Sprint(mutex.Header().Revision)}, nil
	case d.mutex == nil:
	case r.Op == "use":
		time.Sleep(time.Duration(r.BusyMs) * time.Millisecond)
		fallthrough
	case r.Op == "held":
		// Without an operation the transaction would not be linearizable, and a member that lags could answer it.
		owner, err := d.etcd.Txn(ctx).If(d.mutex.IsOwner()).Then(clientv3.OpGet(d.mutex.Key())).Commit()
		return answer{"held": err == nil && owner.Succeeded}, err
	case r.Op == "unlock":
		err = errors.Join(d.mutex.Unlock(ctx), d.session.Close())
		d.mutex = nil
	}
	return answer{"held": false}, err
}

func main() {
	etcd, err := clientv3.NewFromURLs(os.Args[1:])
	if err != nil {
		log.Fatal(err)
	}
	defer etcd.Close()
	d, requests := driver{etcd: etcd}, json.NewDecoder(os.Stdin)
	for r := (request{}); requests.Decode(&r) == nil; {
		a, err := d.answer(context.Background(), r)
		if err != nil {
			a = answer{"error": err.Error()}
		}
		_ = json.NewEncoder(os.Stdout).Encode(a)
	}
}
