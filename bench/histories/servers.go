package main

import (
	"context"
	"errors"

	"lockd/bench/service"
)

// servers are the running processes of a service.
type servers struct {
	version   string
	endpoints []string
	// crash kills all processes with SIGKILL, starts them again, and returns when they serve.
	crash func(context.Context) error
	stop  func()
}

// starter starts servers with their data in an empty folder.
type starter func(ctx context.Context, folder string) (*servers, error)

// notInstalledError names a missing server, and the command that installs it.
type notInstalledError string

func (e notInstalledError) Error() string { return string(e) }

func installed(describe func() *service.System) starter {
	return func(ctx context.Context, folder string) (*servers, error) {
		return startSystem(ctx, describe(), folder)
	}
}

func startLockd(ctx context.Context, folder string) (*servers, error) {
	system, err := service.Lockd(ctx, folder)
	if err != nil {
		return nil, err
	}
	return startSystem(ctx, system, folder)
}

func startSystem(ctx context.Context, system *service.System, folder string) (*servers, error) {
	if system.Missing != "" {
		return nil, notInstalledError(system.Missing)
	}
	cluster, err := system.Start(ctx, folder, service.Timing{})
	if err != nil {
		return nil, err
	}
	crash := func(ctx context.Context) error {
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
	return &servers{system.Version, cluster.Endpoints(), crash, cluster.Stop}, nil
}
