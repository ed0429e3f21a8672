package credentials

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

const digestBytes = 6

// digest hashes one line for each fact of the policy. Members of different versions compare the result, so the form of
// these lines must not change.
func (p *Policy) digest() string {
	facts := []string{fmt.Sprintf("report-only %t", p.Rules.ReportOnly)}
	for _, rule := range p.Rules.List {
		facts = append(facts, fmt.Sprintf("rule %q %d %q", asSet(rule.Identities), rule.Rights, asSet(rule.Prefixes)))
	}
	for _, q := range p.Rules.Quotas {
		facts = append(facts, fmt.Sprintf("quota %q %d %d %d", asSet(q.Identities), q.Sessions, q.Locks, q.Waiters))
	}
	for sum, identity := range p.secrets {
		facts = append(facts, fmt.Sprintf("secret %q %x", identity, sum))
	}
	for _, i := range p.issuers {
		for _, k := range i.keys {
			facts = append(facts, fmt.Sprintf("key %q %q %q %q %x", i.name, i.audience, k.id, k.algorithm, k.thumbprint))
		}
	}
	sum := sha256.Sum256([]byte(strings.Join(asSet(facts), "\n")))
	return hex.EncodeToString(sum[:digestBytes])
}

// asSet returns a sorted copy without repetitions.
func asSet[T ~string](list []T) []T { return slices.Compact(slices.Sorted(slices.Values(list))) }
