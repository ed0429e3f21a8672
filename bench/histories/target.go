package main

import (
	"fmt"
	"strings"

	"lockd/bench/internal/servers"
	"lockd/bench/service"
)

// target is a lock service whose clients are recorded.
type target struct {
	name   string
	header header
	lock   recipe
	start  servers.Starter
	// When the service lets a waiter have the lock, if the holder is stopped and if the servers are killed.
	stopped, killed handover
}

var targets = []target{
	{"redis", redisHeader, lockRedis, servers.Installed(service.Redis), afterLease, afterRelease},
	{"redis-volatile", redisHeader, lockRedis, servers.Installed(service.VolatileRedis), afterLease, withinLease},
	{"etcd", etcdHeader, lockEtcd, servers.Installed(service.InstalledEtcd), afterLease, afterRelease},
	{"zookeeper", zookeeperHeader, lockZooKeeper, servers.Installed(service.ZooKeeper), afterLease, afterRelease},
	{"postgresql", postgresHeader, lockPostgres, servers.Postgres, afterRelease, afterDisconnect},
	{"lockd", lockdHeader, lockLockd, servers.Lockd, afterLease, afterRelease},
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
