package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"lockd/daemon"
	"lockd/internal/product/certificates"
	"lockd/internal/product/credentials"
)

// runCheck is `lockd serve --check`. Its steps have the order of a start, so that the exit code is the same.
func (s *serveFlags) runCheck(command *cobra.Command) error {
	config, err := s.config(slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	if s.accessRules != "" {
		if _, err := credentials.Load(s.accessRules); err != nil {
			return err
		}
	}
	if err := checkStart(config, nil); err != nil {
		return err
	}
	if err := s.renewals.check(certificates.Use.Valid); err != nil {
		return err
	}
	for _, doubt := range []error{s.verifyAsPeer(config), s.renewals.checkExpiry()} {
		if doubt != nil {
			say(command, "warning: "+doubt.Error())
		}
	}
	data := "its data in " + s.data
	if !exists(filepath.Join(s.data, "identity")) { // a new file system has lost+found
		data = "the empty data directory " + s.data + "; if it has run before, see LockdDataGone in the runbook first"
	}
	_, err = fmt.Fprintf(command.OutOrStdout(), "ok: member %d would start with %s\n", s.id, data)
	return err
}

// checkStart returns the error of a start. running is nil outside the member's process.
func checkStart(config daemon.Config, running *daemon.Daemon) error {
	if err := daemon.Check(config, running); err != nil {
		return explainStart(&startError{err}, "that flag")
	}
	return nil
}

// verifyAsPeer returns only a doubt, because the other members may have other CAs and addresses than this one. There is
// no such check for clients: only they know their CAs, and the name of a proxy that they may dial.
func (s *serveFlags) verifyAsPeer(config daemon.Config) error {
	if s.peerTLS == nil {
		return nil
	}
	host, _, _ := net.SplitHostPort(config.Members[config.Member])
	if isWildcard(host) {
		host = ""
	}
	if err := s.peerTLS.VerifyAsPeer(host, time.Now()); err != nil {
		return fmt.Errorf("members with this --peer-ca and --peers would refuse --peer-cert %s: %w", s.peerFiles.Certificate, err)
	}
	return nil
}

// checkExpiry is the self-check of the certificates in use.
func (r certificateReloaders) checkExpiry() error {
	if err := r.check(certificates.Use.Fresh); err != nil {
		return fmt.Errorf("%s: renew the certificates", oneLine(err))
	}
	return nil
}

func (r certificateReloaders) check(test func(certificates.Use, time.Time) error) error {
	var errs []error
	for _, use := range r.uses() {
		errs = append(errs, test(use, time.Now()))
	}
	return errors.Join(errs...)
}
