package main

import (
	"fmt"
	"strings"

	"lockd/bench/service"
)

// target is a lock service whose clients are recorded.
type target struct {
	name   string
	header header
	lock   recipe
	start  starter
	// When the service lets a waiter have the lock, if the holder is stopped and if the servers are killed.
	stopped, killed handover
}

var targets = []target{
	{"redis", redisHeader, lockRedis, installed(service.Redis), afterLease, afterRelease},
	{"redis-volatile", redisHeader, lockRedis, installed(service.VolatileRedis), afterLease, withinLease},
	{"etcd", etcdHeader, lockEtcd, installed(service.InstalledEtcd), afterLease, afterRelease},
	{"zookeeper", zookeeperHeader, lockZooKeeper, installed(service.ZooKeeper), afterLease, afterRelease},
	{"postgresql", postgresHeader, lockPostgres, startPostgres, afterRelease, afterDisconnect},
	{"lockd", lockdHeader, lockLockd, startLockd, afterLease, afterRelease},
}

func findTarget(name string) (target, error) {
	for _, t := range targets {
		if strings.EqualFold(t.name, strings.TrimSpace(name)) {
			return t, nil
		}
	}
	return target{}, fmt.Errorf("there is no service %q: choose from %s", name, targetNames())
}

func targetNames() string {
	var names []string
	for _, t := range targets {
		names = append(names, t.name)
	}
	return strings.Join(names, ",")
}
