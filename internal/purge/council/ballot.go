package council

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
)

// This file implements single-decree Paxos (Lamport, "Paxos Made Simple", 2001), which the nodes use to choose the
// founder of a council. The package's comment has the proof.

// ballot identifies one attempt of one node to choose a founder.
type ballot struct {
	Round uint64
	By    string // the proposer's raft id
}

func (b ballot) compare(other ballot) int {
	return cmp.Or(cmp.Compare(b.Round, other.Round), strings.Compare(b.By, other.By))
}

// proposal asks an acceptor to promise that it will ignore lower ballots. If Founder is set, it also asks the acceptor
// to accept that node as the founder.
type proposal struct {
	Ballot  ballot
	Founder string `json:",omitempty"` // the raft id of the proposed founder
}

// vote is the state of an acceptor, and its response to a proposal.
type vote struct {
	Promised ballot
	Accepted proposal // the latest proposal whose founder was accepted; zero if there is none
}

// acceptor keeps a node's vote on its disk. It is safe for concurrent use.
type acceptor struct {
	disk Disk
	key  string
	mu   sync.Mutex // held from reading the stored vote until the updated vote is synced to disk
}

// receive applies a proposal to the stored vote, and returns the resulting vote. The proposal succeeded if v.Promised
// equals p.Ballot. Pass a zero proposal to read the vote without changing it.
func (a *acceptor) receive(p proposal) (v vote, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	stored, err := a.disk.Get([]byte(a.key))
	if err == nil && stored != nil {
		err = json.Unmarshal(stored, &v)
	}
	if err != nil {
		return vote{}, fmt.Errorf("read the vote for a founder: %w", err)
	}
	if p.Ballot.Round == 0 || p.Ballot.compare(v.Promised) < 0 {
		return v, nil
	}
	if v.Promised = p.Ballot; p.Founder != "" {
		v.Accepted = p
	}
	if stored, err = json.Marshal(v); err == nil {
		err = a.disk.Write(nil, [][2][]byte{pair(a.key, stored)})
	}
	if err != nil {
		return vote{}, fmt.Errorf("store the vote for a founder: %w", err)
	}
	return v, nil
}

// proposer runs one node's ballots. It is not safe for concurrent use.
type proposer struct {
	id     string
	quorum int // how many votes a ballot needs, including this node's
	own    *acceptor
	// sendToOthers sends a proposal to the other nodes, and returns at most one vote from each node that responds.
	sendToOthers func(proposal) []vote

	// failedFounder is a node that was chosen but did not found a council. Another node may be chosen in its place.
	failedFounder string

	highest uint64 // the highest round that another node has promised
}

// attempt runs one ballot. It returns the raft id of the chosen founder, or "" if the ballot has failed.
func (p *proposer) attempt() (founder string, err error) {
	own, err := p.own.receive(proposal{})
	if err != nil {
		return "", err
	}
	// This node stores its own promise before any other node sees the ballot, so it never uses a ballot twice.
	next := proposal{Ballot: ballot{Round: max(own.Promised.Round, p.highest) + 1, By: p.id}}
	promises, err := p.collect(next)
	if len(promises) < p.quorum {
		return "", err
	}
	latest := proposal{Founder: p.id}
	for _, v := range promises {
		if v.Accepted.Ballot.compare(latest.Ballot) > 0 {
			latest = v.Accepted
		}
	}
	if next.Founder = latest.Founder; next.Founder == p.failedFounder {
		next.Founder = p.id
	}
	if accepted, err := p.collect(next); len(accepted) < p.quorum {
		return "", err
	}
	return next.Founder, nil
}

// collect sends a proposal to all nodes, and returns the votes of the nodes that agreed to the proposal's ballot. It
// asks this node's own acceptor first. If that acceptor refuses, collect sends nothing and returns no votes.
func (p *proposer) collect(next proposal) (agreed []vote, err error) {
	own, err := p.own.receive(next)
	if err != nil || own.Promised != next.Ballot {
		return nil, err
	}
	for _, v := range append(p.sendToOthers(next), own) {
		if p.highest = max(p.highest, v.Promised.Round); v.Promised == next.Ballot {
			agreed = append(agreed, v)
		}
	}
	return agreed, nil
}
