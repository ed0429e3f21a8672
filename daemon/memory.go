package daemon

import "lockd/internal/product/connlimit"

// shareMemory lets the connections of this process use the memory that the state does not need at present.
func (l *loop) shareMemory() {
	budget := l.stateBudget
	if budget == 0 {
		return
	}
	const step = 1 << 20 // so that few turns change it
	if limit := connectionMemory(budget, l.server.Machine().Bytes()) / step * step; limit != l.connectionMemory {
		l.connectionMemory = limit
		connlimit.Process().Clients.LimitMemory(limit)
	}
}

// connectionMemory returns the memory for connections, given the budget for the state and its size. A byte of state is
// kept three times: in the lock machine, in the log and in the last snapshot.
func connectionMemory(budget, state int64) int64 {
	const minimum, copies, largest = 32 << 20, 3, 1 << 60
	budget = min(budget, largest)
	return minimum + budget/2 + copies*max(budget-state, 0)
}
