package credentials

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"lockd/internal/product/access"
)

// defaultQuota is each limit of a new team for which nothing else sets one.
const defaultQuota = 10000

// Team is a new identity, which may take and see the locks with one prefix.
type Team struct {
	Name   string
	Secret string // empty: it has a certificate
	Prefix string // empty: its name and a slash, which must be no other team's
	Quota  int    // for sessions, locks and waiters; zero: what the file's patterns set, or else defaultQuota
}

// Identity returns the team's identity.
func (t Team) Identity() access.Identity {
	if t.Secret != "" {
		return access.Identity(access.FromSecret + t.Name)
	}
	return access.Identity(access.FromCertificate + t.Name)
}

// LockPrefix returns the prefix of the team's locks. It ends with a slash, because billing would also cover billing-eu.
func (t Team) LockPrefix() string { return strings.TrimSuffix(cmp.Or(t.Prefix, t.Name), "/") + "/" }

// AddTo returns the content of a rules file with the team's entries, and the new digest. The rest of the text stays as
// it is.
func (t Team) AddTo(path string) (content []byte, digest string, err error) {
	raw, _, err := readFile(path)
	if err != nil {
		return nil, "", fmt.Errorf("access rules: %w", err)
	}
	text := decode(raw)
	policy, err := parsePolicy(validText(text), neighbours{path, new(files)})
	if err == nil {
		err = t.checkNew(policy)
	}
	if err != nil {
		return nil, "", fmt.Errorf("access rules %s, %w", path, err)
	}
	for _, item := range t.join(policy) {
		text = item.appendTo(text)
	}
	// YAML has more layouts than appendTo knows, so the result has to prove that it means what was intended.
	edited, err := parsePolicy(validText(text), neighbours{path, new(files)})
	if err != nil || edited.Digest != policy.digest() {
		return nil, "", fmt.Errorf(`%s can't be extended: write secrets, rules and quotas as lists whose items begin with "- "`, path)
	}
	return []byte(text), edited.Digest, nil
}

// Check says why the team's name or prefix would not mean what it seems to.
func (t Team) Check() error {
	if mistake := mistakeInPattern(access.Pattern(t.Identity())); mistake != "" {
		return fmt.Errorf("%q %s", t.Identity(), mistake)
	}
	if mistake := mistakeInName(t.LockPrefix()); mistake != "" {
		return fmt.Errorf("the prefix %q %s", t.LockPrefix(), mistake)
	}
	return nil
}

// checkNew refuses a team that would get more than its own rule gives it, or another team's locks.
func (t Team) checkNew(p *Policy) error {
	matches := func(pattern access.Pattern) bool { return pattern.Matches(t.Identity()) }
	overlaps := func(prefix string) bool { return prefix != "" && oneBeginsOther(prefix, t.LockPrefix()) }
	for _, rule := range p.Rules.List {
		shares := slices.ContainsFunc(rule.Prefixes, overlaps) || slices.ContainsFunc(rule.Names, access.Range{First: t.LockPrefix()}.Covers)
		switch {
		case slices.ContainsFunc(rule.Identities, matches):
			return fmt.Errorf("line %d: this rule already matches %s; choose another name", rule.Line, t.Identity())
		case shares && t.Prefix == "" && rule.Rights&access.Lock != 0:
			return fmt.Errorf("line %d: this rule already gives out locks that begin with %q; choose another name, "+
				"or give --prefix", rule.Line, t.LockPrefix())
		}
	}
	if p.secrets.identities()[t.Identity()] {
		return fmt.Errorf("secrets: one is already named %q; choose another name, or remove it", t.Name)
	}
	for _, quota := range p.Rules.Quotas {
		if t.Quota != 0 && slices.Contains(quota.Identities, access.Pattern(t.Identity())) {
			return fmt.Errorf("quotas: one already names %s; remove it, or leave out --quota", t.Identity())
		}
	}
	return nil
}

// join adds the team to a policy that is not in use, and returns the items that say the same in a file.
func (t Team) join(p *Policy) (items []listItem) {
	patterns, q := []access.Pattern{access.Pattern(t.Identity())}, p.Rules.QuotaOf(t.Identity())
	for _, limit := range []*int{&q.Sessions, &q.Locks, &q.Waiters} {
		*limit = cmp.Or(t.Quota, *limit, defaultQuota)
	}
	p.Rules.List = append(p.Rules.List, access.Rule{Identities: patterns, Rights: access.Lock | access.See, Prefixes: []string{t.LockPrefix()}})
	p.Rules.Quotas = append(p.Rules.Quotas, access.QuotaRule{Identities: patterns, Quota: q})
	identities := fmt.Sprintf("identities: %q", patterns)
	items = []listItem{
		{"rules", []string{identities, `rights: ["lock", "see"]`, fmt.Sprintf("prefixes: [%q]", t.LockPrefix())}},
		{"quotas", []string{identities, fmt.Sprint("sessions: ", q.Sessions), fmt.Sprint("locks: ", q.Locks), fmt.Sprint("waiters: ", q.Waiters)}},
	}
	if t.Secret != "" {
		sum := sha256.Sum256([]byte(t.Secret))
		p.secrets[sum] = t.Identity()
		items = append(items, listItem{"secrets", []string{fmt.Sprintf("name: %q", t.Name), fmt.Sprintf(`sha256: "%x"`, sum)}})
	}
	return items
}
