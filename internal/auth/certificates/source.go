package certificates

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"time"

	"lockd/internal/sys/secret"
	"lockd/internal/sys/utf8text"
)

// MaxFileMiB bounds each file. A bundle of all public CAs has about a quarter of a mebibyte.
const MaxFileMiB = 8

const (
	settledPolls = 2  // with the same result: the files are complete
	renewalPolls = 12 // with a renewal under way, after which it counts as a mistake: a minute
)

// switchBefore is how long before the expiry of the certificate in use a refused renewal replaces it. It covers the
// wait for the next poll, and a clock on the other side that is ten seconds ahead.
const switchBefore = PollInterval + 10*time.Second

// source is a set of files that belong together, and the credential that was read from them.
type source struct {
	settings, paths  []string
	parse            func(texts [][]byte) (credential, error)
	checkAuthorities func([]*x509.Certificate) error // may be nil
	needs            needs

	used         credential
	fingerprints []fingerprint // of the files in use
	found        []fingerprint // at the last poll, if the files had changed
	polls        int           // in a row with that result
	refusal      error         // what the present files lack, so that they stay out of use
	failures     uint64
	warned       time.Time // last warning that the certificate in use expires
}

// fingerprint is the hash of a file's content.
type fingerprint [sha256.Size]byte

func (s *source) open() error {
	for i, path := range s.paths {
		if err := secret.Check(s.settings[i], path); err != nil {
			return err
		}
	}
	texts, prints, err := s.read()
	if err == nil {
		s.used, err = s.parse(texts)
	}
	s.fingerprints = prints
	return s.explain(err)
}

// read goes on after a file that can't be read: the others tell whether a renewal is under way.
func (s *source) read() ([][]byte, []fingerprint, error) {
	texts, prints := make([][]byte, len(s.paths)), make([]fingerprint, len(s.paths))
	var errs []error
	for i, path := range s.paths {
		text, err := utf8text.ReadPEM(path, MaxFileMiB)
		if err != nil {
			errs = append(errs, err)
			text = []byte(err.Error())
		}
		texts[i], prints[i] = text, sha256.Sum256(text)
	}
	return texts, prints, errors.Join(errs...)
}

// poll compares the files with those in use. It returns each error once, or whenever a reload is demanded.
func (s *source) poll(now time.Time, demanded bool) (renewed bool, err error) {
	texts, prints, err := s.read()
	if slices.Equal(prints, s.fingerprints) {
		s.found, s.polls, s.refusal = nil, 0, nil
		return false, nil
	}
	if !slices.Equal(prints, s.found) {
		s.found, s.polls = prints, 0
	}
	s.polls++
	if s.polls < settledPolls && !demanded {
		return false, nil
	}
	s.refusal = nil
	if err == nil {
		err = s.renew(texts, now)
	}
	if err == nil {
		s.fingerprints, s.found, s.polls, s.warned = prints, nil, 0, time.Time{}
		return true, nil
	}
	if !demanded && s.polls != s.pollsUntilError(prints, err) {
		return false, nil
	}
	s.failures++
	return false, s.explain(err)
}

// renew puts new files into use, or returns why they would be worse. Each poll tries again, so a certificate that lacks
// a need is taken just before the old one expires.
func (s *source) renew(texts [][]byte, now time.Time) error {
	next, err := s.parse(texts)
	if err == nil {
		err = next.replaces(s.used, now)
	}
	if err == nil && s.checkAuthorities != nil {
		err = s.checkAuthorities(next.authorities)
	}
	if err == nil && next.leaf != nil && s.used.validAt(now) && s.used.validAt(now.Add(switchBefore)) {
		s.refusal = cmp.Or(s.needs.checkRenewal(s.used.leaf, next.leaf), next.keepsChain(s.used))
		err = s.refusal
	}
	if err == nil {
		s.used = next
	}
	return err
}

// pollsUntilError is the number of polls after which an error is reported. A missing file, or a certificate whose key
// is still the old one and does not match, means that a renewal is under way.
func (s *source) pollsUntilError(prints []fingerprint, err error) int {
	for i := range prints {
		if prints[i] == s.fingerprints[i] && s.refusal == nil || errors.Is(err, fs.ErrNotExist) {
			return renewalPolls
		}
	}
	return settledPolls
}

// explain adds the settings and the files to an error.
func (s *source) explain(err error) error {
	if err == nil {
		return nil
	}
	files := make([]string, len(s.paths))
	for i, path := range s.paths {
		files[i] = s.settings[i] + " " + path
	}
	return fmt.Errorf("%s: %w", strings.Join(files, ", "), err)
}

func (s *source) report(logger *slog.Logger, what string) {
	logger.Info(what, "setting", s.settings[0], "file", s.paths[0], "subject", s.used.subject, "expires", s.used.expires)
}

// warnOfExpiry logs once a week that the certificate expires soon, and once a day from its last week on.
func (s *source) warnOfExpiry(logger *slog.Logger, now time.Time) {
	const day = 24 * time.Hour
	left, pause := s.used.expires.Sub(now), 7*day
	if left <= 7*day {
		pause = day
	}
	if left > RenewBefore(s.used.begins, s.used.expires) || !s.warned.IsZero() && now.Sub(s.warned) < pause {
		return
	}
	s.warned = now
	level, what := slog.LevelWarn, "a certificate expires soon"
	if left <= 0 {
		level, what = slog.LevelError, "a certificate has expired: connections are refused"
	}
	logger.Log(context.Background(), level, what, "setting", s.settings[0], "file", s.paths[0], "subject", s.used.subject, "expires", s.used.expires)
}
