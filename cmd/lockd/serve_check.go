package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/spf13/cobra"

	"lockd/daemon"
	"lockd/internal/product/certificates"
	"lockd/internal/product/credentials"
	"lockd/internal/product/preflight"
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
	if err := s.checkCertificates(config, time.Now()); err != nil {
		return err
	}
	if err := s.renewals.checkExpiry(); err != nil {
		say(command, err.Error())
	}
	data := "its data in"
	if entries, _ := os.ReadDir(s.data); len(entries) == 0 {
		data = "the empty data directory"
	}
	_, err = fmt.Fprintf(command.OutOrStdout(), "ok: member %d would start with %s %s\n", s.id, data, s.data)
	return err
}

// checkStart returns the error of a start. running is nil outside the member's process.
func checkStart(config daemon.Config, running *daemon.Daemon) error {
	if err := preflight.Check(config, running); err != nil {
		return explainStart(&startError{err}, "that flag")
	}
	return nil
}

// checkCertificates finds certificates with which a member starts, and can't serve. It does not verify the one for
// clients: only they know their CAs, and the name of a proxy that they may dial.
func (s *serveFlags) checkCertificates(config daemon.Config, now time.Time) error {
	if err := s.renewals.check(certificates.Use.Valid, now); err != nil || s.peerTLS == nil {
		return err
	}
	host, _, _ := net.SplitHostPort(config.Members[config.Member])
	if isWildcard(host) {
		host = ""
	}
	if err := s.peerTLS.VerifyAsPeer(host, now); err != nil {
		return fmt.Errorf("members with this --peer-ca and --peers would refuse --peer-cert %s: %w", s.peerFiles.Certificate, err)
	}
	return nil
}

// checkExpiry is the self-check of the certificates in use.
func (r certificateReloaders) checkExpiry() error {
	if err := r.check(certificates.Use.Fresh, time.Now()); err != nil {
		return fmt.Errorf("%s: renew the certificates", oneLine(err))
	}
	return nil
}

func (r certificateReloaders) check(test func(certificates.Use, time.Time) error, now time.Time) error {
	var errs []error
	for _, use := range r.uses() {
		errs = append(errs, test(use, now))
	}
	return errors.Join(errs...)
}
