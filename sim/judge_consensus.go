package sim

import (
	"lockd/raft"
	"lockd/sim/internal/cluster"
	"lockd/sim/internal/conduct"
	"lockd/sim/internal/consensus"
)

// These methods implement consensus.Observer.

func (j *judge) Violated(oracle consensus.Oracle, message string) {
	j.fail(Oracle(oracle), "%s", message)
}

func (j *judge) Elected(m consensus.Member) { j.world.nemesis.onElected(j.member(m)) }

func (j *judge) FirstCommit(m consensus.Member) { j.world.nemesis.onFirstCommit(j.member(m)) }

// Proposed notes when an entry was first seen at a member.
func (j *judge) Proposed(at consensus.Member, e *raft.Entry) {
	m, id := j.member(at), proposalID{e.Index, e.Term}
	if _, known := j.proposals[id]; !known {
		j.proposals[id] = proposalTime{m.firstInputAt, m.clusterAheadThen, j.world.Now()}
		j.checkTimeEntry(m, e)
		j.checkEntryNeeded(m, e)
		j.world.intruder.noteProposed(e)
		if j.world.orchestrator != nil && e.Kind == raft.KindMembers {
			j.checkReplacement(m, e)
			j.world.nemesis.onMembershipProposed(m)
		}
	}
}

// Committed applies an entry to the model.
func (j *judge) Committed(e *raft.Entry) {
	id, cause := proposalID{e.Index, e.Term}, j.world.Log().Current()
	state := j.model.apply(e, j.proposals[id])
	j.world.Log().Resume(cause)
	delete(j.proposals, id)
	if state.digest == j.states[len(j.states)-1].digest {
		j.fail(StateMachine, "the digest does not cover entry %d, so members that differ there would not notice", e.Index)
	}
	state.logBytes = j.states[len(j.states)-1].logBytes + entryBytes + len(e.Data)
	state.term = e.Term
	j.states = append(j.states, &state)
	if j.world.knobs.watchers > 0 {
		j.notePastGrants(state.applied.Events)
	}
	if e.Time < j.world.formerLease+clockInterval {
		j.grantsBegan = j.world.Now()
	}
}

func (j *judge) Applied(m consensus.Member) { j.checkMachine(j.member(m)) }

func (j *judge) Reached(s consensus.Situation) { j.world.hit(consensusProbes[s]) }

func (j *judge) member(m consensus.Member) *member { return j.world.members[m.ID()-1] }

var consensusProbes = [consensus.Situations]probe{
	consensus.RestartedWithLog:       restartedWithLog,
	consensus.LogRepaired:            logRepaired,
	consensus.LogDamaged:             logDamaged,
	consensus.VoteLost:               voteLost,
	consensus.SnapshotInstalled:      snapshotInstalled,
	consensus.SnapshotReplaced:       snapshotReplaced,
	consensus.EntriesCut:             entriesCut,
	consensus.LeaderDeposed:          leaderDeposed,
	consensus.StalledLeaderGone:      stalledLeaderGone,
	consensus.PromiseOutlastsTimeout: promiseOutlastsTimeout,
	consensus.VoteRegained:           voteRegained,
	consensus.LearnerPromoted:        learnerPromoted,
	consensus.LeaderRemoved:          leaderRemoved,
	consensus.ChangeTakenBack:        changeTakenBack,
	consensus.RemovalTold:            removalTold,
	consensus.MissingEntriesSent:     missingEntriesSent,
	consensus.ChunksRepeated:         chunksRepeated,
	consensus.BetterMemberLeads:      betterMemberLeads,
}

var conductProbes = [conduct.Situations]probe{
	conduct.ElectionTimed: electionTimed,
	conduct.TransferTimed: transferTimed,
	conduct.CatchUpTimed:  catchUpTimed,
	conduct.PartTaken:     partTaken,
}

var clusterProbes = [cluster.Situations]probe{
	cluster.SegmentScrubbed:  segmentScrubbed,
	cluster.SnapshotScrubbed: snapshotScrubbed,
	cluster.RotReplaced:      rotReplaced,
	cluster.LogDrilled:       logDrilled,
	cluster.DiskAudited:      diskAudited,
	cluster.CommitRepeated:   commitRepeated,
}
