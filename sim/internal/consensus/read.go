package consensus

import "lockd/raft"

// A follower has usually applied more than its leader tells it to wait for, so clients seldom see the effect of an
// index that is too low. It is therefore checked where the leader sends it. Reads by lease depend on clocks, and are
// left to the callers.

// readRequest is a follower's request for the index of its reads.
type readRequest struct {
	ask       uint64
	committed raft.Index // when it was sent
}

func (v *memberView) readRequest(ask uint64) *readRequest {
	return &v.readRequests[ask%uint64(len(v.readRequests))]
}

func (j *Judge) noteReadRequest(m Member, request *raft.ReadIndex) {
	if !request.Lease {
		*j.view(m).readRequest(request.Ask) = readRequest{request.Ask, j.LastCommitted()}
	}
}

func (j *Judge) checkReadIndex(leader Member, to raft.ID, reply *raft.ReadIndexReply) {
	if r := j.views[to-1].readRequest(reply.Ask); r.ask == reply.Ask && reply.Index < r.committed {
		j.env.Log().Blame(j.at(r.committed).event)
		j.fail(Linearizable, "server %d tells server %d to serve its reads at entry %d, and entry %d was committed before it asked",
			leader.ID(), to, reply.Index, r.committed)
	}
}
