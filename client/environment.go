package client

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"lockd/internal/companion"
	"lockd/internal/sys/addresslist"
	"lockd/internal/sys/secret"
)

// FromEnvironment is like New, but finds the cluster in the same way as the lockd command. The variable LOCKD_CONFIG is
// the path of a client's lockd.yaml, as written by lockd setup or lockd access add. FromEnvironment reads the file
// lockd.json in the same directory instead of that YAML file. LOCKD_ENDPOINTS, LOCKD_TLS, LOCKD_TLS_CA, LOCKD_TLS_CERT,
// LOCKD_TLS_KEY and LOCKD_CREDENTIAL_FILE each override one setting of lockd.json, and the options passed to
// FromEnvironment override both the file and the variables. The option WithTLS replaces all TLS settings. An empty
// variable counts as unset.
//
// If no variable names a cluster, the client connects to the local cluster that the command lockd dev runs. If
// LOCKD_CONFIG or LOCKD_URLS (the addresses for HTTP clients) is set but no gRPC endpoint is configured,
// FromEnvironment returns an error. It does not fall back to the local cluster, because a lock taken there would not
// exclude the clients of the cluster that you meant.
func FromEnvironment(options ...Option) (*Client, error) {
	found, err := readEnvironment()
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	return New(found.Endpoints, append(slices.Clone(options), withDefaults(found))...)
}

func readEnvironment() (found companion.Settings, err error) {
	config := os.Getenv("LOCKD_CONFIG")
	if err := secret.Check("LOCKD_CONFIG", config); err != nil {
		return found, err
	}
	if config != "" {
		if found, err = readCompanion(config); err != nil {
			return found, fmt.Errorf("LOCKD_CONFIG: %w", err)
		}
	}
	if err := applyVariables(&found); err != nil {
		return found, err
	}
	switch {
	case cmp.Or(found.Endpoints...) != "":
	case config != "":
		err = fmt.Errorf(`LOCKD_CONFIG: %s has no "endpoints"; %s`, companion.PathOf(config), exportHint)
	case os.Getenv("LOCKD_URLS") != "":
		err = errors.New("LOCKD_URLS has HTTP addresses, which this client can't use; set LOCKD_CONFIG or LOCKD_ENDPOINTS")
	default:
		found.Endpoints = addresslist.Split(addresslist.Dev)
	}
	return found, err
}

const exportHint = "run `lockd access export` with the same LOCKD_CONFIG to write it"

// readCompanion returns settings with absolute paths, because the client reads those files again, and the program may
// have changed its working directory by then.
func readCompanion(config string) (found companion.Settings, err error) {
	if info, err := os.Stat(config); err == nil && info.IsDir() {
		return found, fmt.Errorf("%s is a directory; name the file %s", config, filepath.Join(config, "lockd.yaml"))
	}
	if found, err = companion.Read(companion.PathOf(config)); errors.Is(err, fs.ErrNotExist) {
		return found, fmt.Errorf("%w; check that the variable names a lockd.yaml, and %s", err, exportHint)
	} else if err != nil {
		return found, err
	}
	directory, _ := filepath.Split(config) // Dir and Join would remove a "..", which is wrong after a symbolic link
	if working, err := os.Getwd(); err == nil && !filepath.IsAbs(config) && !os.IsPathSeparator(config[0]) {
		directory = working + string(filepath.Separator) + directory
	}
	for _, path := range found.Paths() {
		if *path != "" && !filepath.IsAbs(*path) {
			*path = directory + *path
		}
	}
	return found, nil
}

func applyVariables(found *companion.Settings) error {
	if list := os.Getenv("LOCKD_ENDPOINTS"); list != "" {
		found.Endpoints = addresslist.Split(list)
		if len(found.Endpoints) == 0 {
			return fmt.Errorf("LOCKD_ENDPOINTS: %q has no address", list)
		}
	}
	found.CA = cmp.Or(os.Getenv("LOCKD_TLS_CA"), found.CA)
	found.Certificate = cmp.Or(os.Getenv("LOCKD_TLS_CERT"), found.Certificate)
	found.Key = cmp.Or(os.Getenv("LOCKD_TLS_KEY"), found.Key)
	found.CredentialFile = cmp.Or(os.Getenv("LOCKD_CREDENTIAL_FILE"), found.CredentialFile)
	switch text := os.Getenv("LOCKD_TLS"); strings.ToLower(text) {
	case "":
	case "true", "yes", "on", "t", "1":
		found.TLS = true
	case "false", "no", "off", "f", "0":
		found.TLS = false
	default:
		return cmp.Or(secret.Check("LOCKD_TLS", text), fmt.Errorf("LOCKD_TLS: %q is neither true nor false", text))
	}
	return nil
}

// withDefaults fills in what the options before it have left open.
func withDefaults(found companion.Settings) Option {
	return func(s *settings) {
		if s.credentialPath == nil && found.CredentialFile != "" {
			s.credentialPath = &found.CredentialFile
		}
		given := cmp.Or(s.tlsFiles, &TLSFiles{})
		files := TLSFiles{
			Authorities: cmp.Or(given.Authorities, found.CA),
			Certificate: cmp.Or(given.Certificate, found.Certificate),
			Key:         cmp.Or(given.Key, found.Key),
		}
		if s.tls == nil && (found.TLS || files != TLSFiles{}) {
			s.tlsFiles = &files
		}
	}
}
