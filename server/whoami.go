package server

import (
	"slices"

	"lockd/internal/product/access"
)

// WhoAmI asks a member for the caller's identity, and for the rights that the member's own access rules give it.
type WhoAmI struct{}

// Caller answers a WhoAmI. Unless the rules are enforced, the member also serves calls that these rights don't allow.
type Caller struct {
	Identity string // empty without rules, and possibly while they only report
	HasRules bool
	Enforced bool // false without rules, and while they only report

	// The sorted prefixes of the names on which the caller has each right. The empty prefix stands for all names.
	Lock, See, Revoke []string
	Truncated         bool // a right has more prefixes than are listed
	Manage            bool

	// The quotas of the identity. Zero sets no limit.
	MaxSessions, MaxLocks, MaxWaiters int
}

// maxCallerPrefixes bounds the prefixes of each right in a Caller. The rules may have a megabyte of them.
const maxCallerPrefixes = 256

func (s *Server) whoAmI(from Origin, _ WhoAmI) Caller {
	if s.gate.rules == nil {
		return Caller{}
	}
	rights := s.gate.rightsOf(from.Identity)
	lock, see, revoke := rights.OnNames()
	quota := rights.Quota()
	return Caller{
		Identity: from.Identity, HasRules: true, Enforced: !s.gate.rules.ReportOnly,
		Lock: firstPrefixes(lock), See: firstPrefixes(see), Revoke: firstPrefixes(revoke),
		Truncated: max(len(lock), len(see), len(revoke)) > maxCallerPrefixes, Manage: rights.Meet(toManage),
		MaxSessions: quota.Sessions, MaxLocks: quota.Locks, MaxWaiters: quota.Waiters,
	}
}

// firstPrefixes returns a copy, so that whoever gets the answer can't change the rights.
func firstPrefixes(all access.Prefixes) []string {
	return slices.Clone(all[:min(len(all), maxCallerPrefixes)])
}
