package council

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
)

// This file has single-decree Paxos (Lamport, "Paxos Made Simple", 2001), by which nodes choose the founder of
// a council. docs/dev/purge.md has the proof.

// ballot numbers one attempt of one node.
type ballot struct {
	Round uint64
	By    string // the proposer's raft id
}

func (b ballot) compare(other ballot) int {
	return cmp.Or(cmp.Compare(b.Round, other.Round), strings.Compare(b.By, other.By))
}

// proposal asks for a promise to ignore lower ballots. With a Founder, it also asks to accept that node.
type proposal struct {
	Ballot  ballot
	Founder string `json:",omitempty"` // a raft id
}

// vote is the state of an acceptor, and its response to a proposal.
type vote struct {
	Promised ballot
	Accepted proposal // zero if there is none
}

// acceptor keeps a node's vote on its disk. It is safe for concurrent use.
type acceptor struct {
	disk Disk
	key  string
	mu   sync.Mutex // held from reading the vote until the next one is synced
}

// receive returns the vote after a proposal. It has succeeded if the vote promises its ballot.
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

// proposer makes one node's attempts. Not safe for concurrent use.
type proposer struct {
	id     string
	quorum int // this node included
	own    *acceptor
	// sendToOthers returns the votes of the other nodes that respond, one for each at most.
	sendToOthers func(proposal) []vote

	// failedFounder is a chosen node that has founded no council. Another one may be chosen in its place.
	failedFounder string

	highest uint64 // the highest round that another node has promised
}

// attempt runs one ballot. It returns the raft id of the chosen founder, or "" if the ballot has failed.
func (p *proposer) attempt() (founder string, err error) {
	own, err := p.own.receive(proposal{})
	if err != nil {
		return "", err
	}
	// The own promise is on the disk before any other node sees the ballot, so no ballot is used twice.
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

// collect returns the votes for a proposal. There are none unless this node's own is among them.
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
