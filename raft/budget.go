package raft

// budget is the Config.Budget of a member.
type budget struct {
	member ID
	bytes  int64
}

// SmallestBudget returns the smallest Config.Budget of this member and the voters, and whose it is. A voter that is
// down counts with what it last told this process, because it must fit when it returns. Zero: none has a limit.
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
