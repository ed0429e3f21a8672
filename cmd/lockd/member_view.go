package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/client"
	"lockd/raft"
	"lockd/server"
)

// memberView is the membership, and which members are healthy, as the leader sees it. If no endpoint leads, it is a
// follower's view, which knows only whom that follower can't reach.
type memberView struct{ server.Inspected }

// viewMembers returns the leader's view as soon as it answers, so that a dead machine among the endpoints costs no
// time. Otherwise it returns that of a follower that knows a leader, after at most the timeout. The error is a
// denial, which waiting does not cure.
func viewMembers(ctx context.Context, reached *client.Client, timeout time.Duration) (view memberView, found bool, denial error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	endpoints := reached.Endpoints()
	inspections := make(chan inspection, len(endpoints))
	for _, endpoint := range endpoints {
		go func() {
			answer, err := reached.Status(ctx, endpoint)
			inspections <- inspection{answer, err}
		}()
	}
	var all []inspection
	for range endpoints {
		i := <-inspections
		all = append(all, i)
		switch seen := (memberView{i.answer}); {
		case i.err != nil || seen.Node.Removed != 0:
		case seen.Node.Role == raft.Leader:
			// A leader that hears no majority may be deposed, and would call healthy members silent.
			if seen.spare(seen.voters()) >= 0 {
				return seen, true, nil
			}
		case seen.Node.Leader != 0 && (!found || seen.Node.Since > view.Node.Since):
			view, found = seen, true
		}
	}
	return view, found, denialOf(all)
}

// health is what a view knows of a member.
type health int

const (
	memberSilent health = iota
	memberHealthy
	// memberUncertain lasts for an election timeout after a member has failed, or after a new leader has presumed it
	// alive, and for as long as a member receives its first snapshot.
	memberUncertain
)

func (v memberView) health(id raft.ID) health {
	unreached := v.isUnreached(id)
	progress, known := v.progress(id)
	switch {
	case known && !progress.Active, !known && unreached:
		return memberSilent
	case known && (unreached || progress.Match == 0 || progress.Full):
		return memberUncertain
	}
	return memberHealthy
}

func (v memberView) isUnreached(id raft.ID) bool {
	return slices.ContainsFunc(v.Unreached, func(u server.Unreached) bool { return u.Member == id })
}

func (v memberView) progress(id raft.ID) (server.Progress, bool) {
	at := slices.IndexFunc(v.Members, func(p server.Progress) bool { return p.Member == id })
	if at < 0 {
		return server.Progress{}, false
	}
	return v.Members[at], true
}

func (v memberView) member(id raft.ID) (raft.Member, bool) {
	all := v.Node.Membership.All()
	at := slices.IndexFunc(all, func(m raft.Member) bool { return m.ID == id })
	if at < 0 {
		return raft.Member{}, false
	}
	return all[at], true
}

func (v memberView) voters() (ids []raft.ID) {
	for _, m := range v.Node.Membership.Members {
		ids = append(ids, m.ID)
	}
	return ids
}

// votersAfter returns the voters after a change, once the added members have caught up.
func (v memberView) votersAfter(change raft.Change) []raft.ID {
	voters := slices.DeleteFunc(v.voters(), func(id raft.ID) bool { return slices.Contains(change.Remove, id) })
	voters = append(voters, change.Promote...)
	for _, added := range change.Add {
		voters = append(voters, added.ID)
	}
	slices.Sort(voters)
	return slices.Compact(voters)
}

// down returns those of the members that can't be counted on. A member that is yet to be added is presumed healthy.
func (v memberView) down(members []raft.ID) (ids []number) {
	for _, id := range members {
		if v.health(id) != memberHealthy {
			ids = append(ids, number(id))
		}
	}
	return ids
}

// spare returns how many more of these voters may fail. It is negative if no majority of them is healthy.
func (v memberView) spare(voters []raft.ID) int {
	return len(voters) - len(v.down(voters)) - (len(voters)/2 + 1)
}

// spareWarning returns the warning for a change of the voters that leaves no spare one, and "" for any other change.
func (v memberView) spareWarning(change raft.Change) string {
	voters := v.votersAfter(change)
	if len(voters) == 0 || slices.Equal(voters, v.voters()) || v.spare(voters) > 0 {
		return ""
	}
	parts := []string{fmt.Sprintf("warning: this change leaves no spare voter: with the voters %v, one more failure stops the cluster", voters)}
	if down := v.down(voters); len(down) > 0 {
		parts = append(parts, "the leader does not hear "+listed(down))
		if len(change.Remove) == 0 {
			parts = append(parts, "remove a dead member first, as lockd member replace does")
		}
	}
	return strings.Join(parts, "; ")
}
