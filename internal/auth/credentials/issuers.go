package credentials

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"lockd/internal/auth/access"
	"lockd/internal/sys/secret"
)

// issuer signs JWTs.
type issuer struct {
	line           int
	name, audience string
	keys           []key
	warnings       []error // about its key set

	address keyAddress
	demands chan<- struct{} // asks for a fetch; nil if its keys are not fetched
}

type issuers []*issuer

// prefix begins all identities that the issuer vouches for. If its name ends in a slash, the prefix ends in two.
func (i *issuer) prefix() string { return access.FromJWT + i.name + "/" }

func parseIssuers(file fields, beside neighbours) (issuers, error) {
	items, err := file.boundedList("issuers", maxIssuers)
	if err != nil {
		return nil, err
	}
	var all issuers
	for _, item := range items {
		next, err := parseIssuer(item, beside)
		if err != nil {
			return nil, err
		}
		if found := slices.IndexFunc(all, next.overlaps); found >= 0 {
			return nil, at(item, "the issuer %q overlaps %q in line %d: an identity is jwt:ISSUER/SUBJECT, so a subject "+
				"of one could pass as a subject of the other", next.name, all[found].name, all[found].line)
		}
		all = append(all, next)
	}
	return all, nil
}

func parseIssuer(node *yaml.Node, beside neighbours) (*issuer, error) {
	f, err := parseFields(node, "an issuer", "issuer", "audience", "keys", "keys-ca", "keys-bearer-file")
	if err != nil {
		return nil, err
	}
	i := &issuer{line: node.Line}
	if i.name, err = f.required("issuer"); err != nil {
		return nil, err
	}
	if len(i.prefix()) >= access.MaxIdentity {
		return nil, at(f.values["issuer"], "the issuer is too long: an identity has at most %d bytes", access.MaxIdentity)
	}
	if i.audience, err = f.required("audience"); err != nil {
		return nil, err
	}
	return i, i.readKeys(f, beside)
}

func (i *issuer) readKeys(f fields, beside neighbours) error {
	path, err := f.required("keys")
	if err != nil {
		return err
	}
	if strings.Contains(path, "://") {
		return i.parseAddress(path, f, beside)
	}
	if f.has("keys-ca") || f.has("keys-bearer-file") {
		return at(f.values["keys"], "with keys-ca or keys-bearer-file, keys must be an address that begins with https://")
	}
	located, err := locateFile(f, "keys", beside)
	if err != nil {
		return err
	}
	text, err := beside.seen.read(located)
	if err != nil {
		return at(f.values["keys"], "%w", err)
	}
	keys, warnings, err := parseKeySet(text)
	if err != nil {
		return at(f.values["keys"], "key set %s: %w", path, err)
	}
	i.keys = keys
	for _, warning := range warnings {
		i.warnings = append(i.warnings, at(f.values["keys"], "key set %s: %w", path, warning))
	}
	return nil
}

func (i *issuer) parseAddress(url string, f fields, beside neighbours) (err error) {
	if err := checkURL(url); err != nil {
		return at(f.values["keys"], "%w", err)
	}
	optionalFile := func(key string) (string, error) {
		if !f.has(key) {
			return "", nil
		}
		return locateFile(f, key, beside)
	}
	i.address.url = url
	if i.address.caFile, err = optionalFile("keys-ca"); err == nil {
		i.address.bearerFile, err = optionalFile("keys-bearer-file")
	}
	return err
}

// locateFile returns the path of the file that a key names.
func locateFile(f fields, key string, beside neighbours) (string, error) {
	path, err := f.required(key)
	located := beside.locate(path)
	if _, missing := os.Lstat(located); missing != nil && secret.In(path) {
		return "", at(f.values[key], "%w", secret.Check(key, path))
	}
	return located, err
}

func (i *issuer) overlaps(other *issuer) bool { return oneBeginsOther(i.prefix(), other.prefix()) }

func oneBeginsOther(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// canMatch reports whether the issuer could have a subject whose identity matches a pattern.
func (i *issuer) canMatch(pattern string) bool {
	if head, _, starred := strings.Cut(pattern, "*"); starred {
		return oneBeginsOther(head, i.prefix()) // the star takes what is missing of the prefix
	}
	subject, found := strings.CutPrefix(pattern, i.prefix())
	return found && subject != ""
}

func (all issuers) checkCanMatch(pattern string) error {
	if len(all) == 0 {
		return fmt.Errorf("%q can match nobody, because the file has no issuers", pattern)
	}
	if slices.ContainsFunc(all, func(i *issuer) bool { return i.canMatch(pattern) }) {
		return nil
	}
	forms := make([]string, len(all))
	for n, i := range all {
		forms[n] = i.prefix() + "SUBJECT"
	}
	return fmt.Errorf("%q can match no subject of any issuer; write %s", pattern, strings.Join(forms, " or "))
}

// named returns the issuer with exactly that name, or nil.
func (all issuers) named(name string) *issuer {
	if found := slices.IndexFunc(all, func(i *issuer) bool { return i.name == name }); found >= 0 {
		return all[found]
	}
	return nil
}

// Issuers returns the names of the issuers of which the policy has a key, and of the others.
func (p *Policy) Issuers() (verified, keyless []string) {
	for _, i := range p.issuers {
		if len(i.keys) > 0 {
			verified = append(verified, i.name)
		} else {
			keyless = append(keyless, i.name)
		}
	}
	return verified, keyless
}
