package sim

import (
	"lockd/raft"
	"lockd/sim/internal/consensus"
)

// newConsensusJudge returns the judge of consensus and durability, for members that begin with the first snapshot.
// Promises are inherited in the runs that attack leases, because all members have the newest binary there.
func (w *world) newConsensusJudge(first raft.Snapshot) *consensus.Judge {
	config := consensus.Config{
		Environment: w.Environment, First: first, Observer: w.judge,
		Better: w.knobs.better, InheritsPromises: w.knobs.attacksLeases, ElectionTimeout: w.knobs.election,
	}
	for _, m := range w.members {
		config.Members = append(config.Members, m)
	}
	return consensus.New(config)
}

// The remaining methods implement consensus.Observer.

func (j *judge) Violated(oracle consensus.Oracle, message string) {
	j.fail(Oracle(oracle), "%s", message)
}

func (j *judge) Elected(m consensus.Member) { j.world.nemesis.onElected(m.(*member)) }

func (j *judge) FirstCommit(m consensus.Member) { j.world.nemesis.onFirstCommit(m.(*member)) }

// Proposed notes when an entry was first seen at a member.
func (j *judge) Proposed(at consensus.Member, e *raft.Entry) {
	m, id := at.(*member), proposalID{e.Index, e.Term}
	if _, known := j.proposals[id]; !known {
		j.proposals[id] = proposalTime{m.firstInputAt, m.clusterAheadThen, j.world.Now()}
	}
}

// Committed applies an entry to the model.
func (j *judge) Committed(e *raft.Entry) {
	id := proposalID{e.Index, e.Term}
	digest := j.model.apply(e, j.proposals[id])
	delete(j.proposals, id)
	j.states = append(j.states, machineState{digest, j.model.Version})
}

func (j *judge) Applied(m consensus.Member) { j.checkMachine(m.(*member)) }

func (j *judge) Reached(s consensus.Situation) { j.world.hit(consensusProbes[s]) }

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
