package server

// WhoAmI asks a member for the caller's identity, and for the rights that the member's own access rules give it.
type WhoAmI struct{}

// Caller answers a WhoAmI. Unless the rules are enforced, the member also serves calls that these rights don't allow.
type Caller struct {
	Identity string // empty without rules, and possibly while they only report
	HasRules bool
	Enforced bool // false without rules, and while they only report

	// The sorted prefixes of the names on which the caller has each right. The empty prefix stands for all names.
	Lock, See, Revoke []string
	Truncated         bool // a right has more prefixes and names than are listed
	Manage            bool

	// The quotas of the identity. Zero sets no limit.
	MaxSessions, MaxLocks, MaxWaiters int

	// The sorted names on which the caller has each right, beside those with the prefixes.
	LockNames, SeeNames, RevokeNames []string
}

// maxCallerPrefixes bounds the prefixes and names of each right in a Caller. The rules may have a megabyte of them.
const maxCallerPrefixes = 256

func (s *Server) whoAmI(from Origin, _ WhoAmI) Caller {
	if s.gate.rules == nil {
		return Caller{}
	}
	rights := s.gate.rightsOf(from.Identity)
	lock, see, revoke := rights.OnNames()
	quota := rights.Quota()
	c := Caller{
		Identity: from.Identity, HasRules: true, Enforced: !s.gate.rules.ReportOnly,
		Truncated: max(len(lock), len(see), len(revoke)) > maxCallerPrefixes, Manage: rights.Meet(toManage),
		MaxSessions: quota.Sessions, MaxLocks: quota.Locks, MaxWaiters: quota.Waiters,
	}
	c.Lock, c.LockNames = lock[:min(len(lock), maxCallerPrefixes)].Split()
	c.See, c.SeeNames = see[:min(len(see), maxCallerPrefixes)].Split()
	c.Revoke, c.RevokeNames = revoke[:min(len(revoke), maxCallerPrefixes)].Split()
	return c
}
