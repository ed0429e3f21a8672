package raft

// budget is the Config.Budget of a member.
type budget struct {
	member ID
	bytes  int64
}

// SmallestBudget returns the member with the smallest Config.Budget among this member and the voters, and that budget.
// For a voter that is down, SmallestBudget uses the budget that the voter last reported to this process, because the
// state must still fit on that voter when it returns. The returned budget is zero if none of these members has a limit.
func (n *Node) SmallestBudget() (ID, int64) {
	return n.measured.smallestBudget.member, n.measured.smallestBudget.bytes
}

func (n *Node) updateBudget() {
	smallest := budget{n.id, n.config.Budget}
	for i := range n.measured.links {
		l := &n.measured.links[i]
		if l.budget > 0 && (smallest.bytes == 0 || l.budget < smallest.bytes) && n.members().voter(l.member) {
			smallest = budget{l.member, l.budget}
		}
	}
	n.measured.smallestBudget = smallest
}
