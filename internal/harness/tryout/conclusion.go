package tryout

import "slices"

// sideFinding is a no to another question than the one to which the faults of its situation belong.
type sideFinding struct {
	question, faults *Question
	unsafe           bool
	twoHolders       bool
}

// keepFindings adds what a group has found.
func (r *run) keepFindings(g *group) {
	for _, seen := range slices.Concat(g.found, g.foundUnderFaults) {
		if seen.No == 0 || seen.IsPlain() {
			continue
		}
		if !slices.Contains(r.announced, seen.Question) && r.Answers.of(exclusion).Remark != notExclusive {
			r.announced = append(r.announced, seen.Question)
			r.FirstNo(seen.Name, g.situation.name)
		}
		if g.blames != nil && g.blames != seen.Question && seen.Question != fencing {
			r.sideFindings = append(r.sideFindings, sideFinding{seen.Question, g.blames, seen.Unsafe, g.twoHolders})
		}
	}
	r.Answers.add(g.found...)
	r.underFaults.add(g.foundUnderFaults...)
}

// conclude withdraws the answers that the run as a whole does not support, and says why others are missing.
func (r *run) conclude() {
	if r.Answers.of(exclusion).Remark != notExclusive {
		r.Answers.add(r.underFaults...)
		r.countSideFindings()
	} else {
		r.withdrawWhatNeedsExclusion()
	}
	r.Answers.withdrawContradicted()
	if !r.Proxied {
		r.Answers.of(network).Remark = "Name the lock's servers with --proxy, so that faults can hit each message."
	} else if !r.playedRound {
		r.Answers.add(Answer{Question: network, Remark: unfinished, void: true}, Answer{Question: crash, Remark: unfinished, void: true})
	}
	if len(r.Faults) == 0 {
		r.Answers.of(outage).Remark = "Name a command that breaks and repairs the servers with --fault."
	}
	r.demandAllFaults()
}

// countSideFindings lets a conviction count for the question of its situation, too, if it refutes that.
func (r *run) countSideFindings() {
	var refuted []Answer
	for _, f := range r.sideFindings {
		if r.refutesItsFaults(f) {
			remark := "The failure that is shown for " + f.question.Name + " has also happened in a situation of this question."
			refuted = append(refuted, Answer{Question: f.faults, No: 1, Unsafe: f.unsafe, Remark: remark})
		}
	}
	r.Answers.add(refuted...)
}

// refutesItsFaults does not blame the network for what the lock also gets wrong without it, such as a lease that it never
// renews. The question about a pause is only about what the paused client knows.
func (r *run) refutesItsFaults(f sideFinding) bool {
	if f.faults != network || f.twoHolders {
		return f.twoHolders && f.faults != pause
	}
	elsewhere := r.Answers.of(f.question).No
	for _, other := range r.sideFindings {
		if other.question == f.question && other.faults == network {
			elsewhere--
		}
	}
	return f.question == lateUnlock || elsewhere == 0
}

// withdrawContradicted takes back the yes about a resource, if the lock has failed in a way from which that resource
// would have suffered.
func (all Answers) withdrawContradicted() {
	if all.of(tokens).No > 0 {
		all.add(Answer{Question: fencing, void: all.of(fencing).No == 0})
	}
	hadTwoHolders := slices.ContainsFunc(all, func(a Answer) bool { return a.Unsafe && a.Question != tokens && a.Question != fencing })
	if hadTwoHolders && all.of(unguarded).Word() == "yes" {
		all.add(Answer{Question: unguarded, No: 1, Unsafe: true, Remark: lostUpdate})
	}
}

func (r *run) withdrawWhatNeedsExclusion() {
	for _, a := range r.underFaults {
		if a.Yes+a.No > 0 {
			r.Answers.add(Answer{Question: a.Question, Remark: notJudged, void: true})
		}
	}
	if r.Answers.of(tokens).Remark != noTokens { // simultaneous grants arrive in any order
		*r.Answers.of(tokens), *r.Answers.of(fencing) = Answer{Question: tokens}, Answer{Question: fencing}
	}
}
