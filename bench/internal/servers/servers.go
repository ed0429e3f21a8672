// Package servers starts and crashes the servers of several lock services.
package servers

import (
	"context"
	"errors"

	"lockd/bench/service"
)

// Servers are the running processes of a service.
type Servers struct {
	Version   string
	Endpoints []string
	// Crash kills all processes with SIGKILL, starts them again, and returns when they serve.
	Crash func(context.Context) error
	Stop  func()
}

// Starter starts servers with their data in an empty folder.
type Starter func(ctx context.Context, folder string) (*Servers, error)

// NotInstalledError names a missing server, and the command that installs it.
type NotInstalledError string

func (e NotInstalledError) Error() string { return string(e) }

// Installed starts a service from the PATH.
func Installed(describe func() *service.System) Starter {
	return func(ctx context.Context, folder string) (*Servers, error) {
		return startSystem(ctx, describe(), folder)
	}
}

// Etcd builds and starts the etcd of this module.
func Etcd(ctx context.Context, folder string) (*Servers, error) {
	system, err := service.Etcd(ctx, folder)
	if err != nil {
		return nil, err
	}
	return startSystem(ctx, system, folder)
}

// Lockd builds and starts the lockd of this tree.
func Lockd(ctx context.Context, folder string) (*Servers, error) {
	system, err := service.Lockd(ctx, folder)
	if err != nil {
		return nil, err
	}
	return startSystem(ctx, system, folder)
}

func startSystem(ctx context.Context, system *service.System, folder string) (*Servers, error) {
	if system.Missing != "" {
		return nil, NotInstalledError(system.Missing)
	}
	cluster, err := system.Start(ctx, folder, service.Timing{})
	if err != nil {
		return nil, err
	}
	crash := func(ctx context.Context) error { return Crash(ctx, cluster) }
	return &Servers{system.Version, cluster.Endpoints(), crash, cluster.Stop}, nil
}

// Crash is Servers.Crash for a cluster.
func Crash(ctx context.Context, cluster *service.Cluster) error {
	for _, p := range cluster.Processes {
		p.Kill()
	}
	for _, p := range cluster.Processes {
		if err := p.Start(); err != nil {
			return err
		}
	}
	return errors.Join(cluster.AwaitAll(ctx), cluster.AwaitGrant(ctx))
}
