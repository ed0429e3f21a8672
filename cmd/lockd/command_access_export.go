package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"lockd/client"
	"lockd/internal/product/commandline"
	"lockd/internal/product/companion"
	"lockd/internal/product/pki"
	"lockd/server"
)

const exportCommand = "export"

func newAccessExport() *cobra.Command {
	command := &cobra.Command{
		Use: exportCommand, Short: "Write the lockd.json that the client libraries read", Args: takes(),
		Example: `lockd access export --config billing/lockd.yaml
lockd access export --urls https://lockd.example:443`,
		Long: `Write the connection settings of the configuration file into a JSON file beside it: lockd.json for lockd.yaml. The
clients for Go, Python and TypeScript read that file when LOCKD_CONFIG is set. Run this again after each edit.

Without --urls, the command asks the cluster where its leader serves HTTP, which needs no right, and infers the other
addresses from the endpoints. Connection flags and their variables apply to that call, and are not written.`,
	}
	flags, servers := command.Flags(), newServerFlags(command)
	urls := addAddressListFlag(flags, "urls", nil, "HTTP `addresses` to write, such as that of a load balancer; no server is asked")
	toOutput := flags.Bool("print", false, "print the file instead of writing it, for a directory that is read-only")
	command.RunE = func(command *cobra.Command, _ []string) error {
		config := command.Flag(configSetting).Value.String()
		if config == "" {
			return usageError("--config is missing; give the %s of a client, or set LOCKD_CONFIG", configName)
		}
		connection, err := connectionIn(command, config)
		if err != nil {
			return err
		}
		if len(*urls) > 0 {
			connection.URLs, err = parseURLs(connection, *urls)
		} else {
			connection.URLs, err = askForURLs(servers, config, connection)
		}
		if err != nil {
			return err
		}
		if *toOutput {
			_, err = command.OutOrStdout().Write(connection.Encode())
			return err
		}
		return writeCompanion(command, companion.PathOf(config), connection)
	}
	return command
}

func parseURLs(connection companion.Settings, addresses []string) (urls []string, err error) {
	for _, address := range addresses {
		parsed, err := url.Parse(urlOf(connection, address))
		if err != nil || parsed.Hostname() == "" || parsed.Scheme != "http" && parsed.Scheme != "https" {
			return nil, usageError("--urls: %q is neither host:port nor an HTTP URL", address)
		}
		urls = append(urls, parsed.String())
	}
	return urls, nil
}

// askForURLs takes the leader as the pattern for all endpoints, because members tell no other HTTP address.
func askForURLs(servers *serverFlags, config string, connection companion.Settings) ([]string, error) {
	var status server.Inspected
	err := servers.ask(func(ctx context.Context, reached *client.Client) (err error) {
		status, err = statusWithLeader(ctx, reached)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("without --urls, the cluster must tell its HTTP addresses: %w", err)
	}
	_, grpcPort := splitPort(status.LeaderClient)
	_, httpPort := splitPort(status.LeaderHTTP)
	if httpPort == 0 {
		say(servers.command, "the leader serves no HTTP, so only the Go client can use this file")
		return nil, nil
	}
	var known []string
	if at := slices.Index(connection.Endpoints, status.LeaderClient); at >= 0 {
		known = []string{urlOf(connection, status.LeaderHTTP)}
		connection.Endpoints = slices.Delete(slices.Clone(connection.Endpoints), at, at+1)
	}
	inferred := urlsAt(connection, httpPort-grpcPort)
	if len(connection.Endpoints) > 0 {
		sayAssumed(servers.command, config, inferred)
	}
	return slices.Sorted(slices.Values(append(known, inferred...))), nil // the same, whichever member leads
}

func statusWithLeader(ctx context.Context, reached *client.Client) (server.Inspected, error) {
	var failures []error
	for _, i := range inspectAll(ctx, reached) {
		if i.err == nil && i.answer.LeaderClient != "" || errors.Is(i.err, client.ErrDenied) {
			return i.answer, i.err
		}
		failures = append(failures, cmp.Or(i.err, errors.New("no leader is known")))
	}
	return server.Inspected{}, fail(exitUnavailable, "%w", failures[0])
}

// writeCompanion replaces only a companion, because another program's file may have the same name.
func writeCompanion(command *cobra.Command, path string, connection companion.Settings) error {
	if _, err := companion.Read(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return usageError("%w; remove the file to have it replaced", err)
	}
	if err := (pki.Files{path: connection.Encode()}).Replace(); err != nil {
		return fmt.Errorf("%w; use --print, and add the output to the source of that directory", err)
	}
	_, err := fmt.Fprintln(command.OutOrStdout(), commandline.PlainLine("wrote "+path))
	return err
}
