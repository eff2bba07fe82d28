package history

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"rookery/internal/purge"
)

const (
	// MaxPurges is how many purges are kept.
	MaxPurges = 500
	// maxNames is how many names of a purge are kept.
	maxNames = 3
	// maxOperatorRunes is how much of an operator's name is kept.
	maxOperatorRunes = 128
	// maxWarningRunes is how much of a warning is kept. As many warnings are kept as names.
	maxWarningRunes = 400
)

// Purge is a purge that an operator has requested. Nodes store and exchange its JSON.
type Purge struct {
	ID   string    `json:"id"`
	Time time.Time `json:"time"`
	Node string    `json:"node"` // which received the request
	// Operator is the subject of the operator's own token, or Token; nil for the admin token.
	Operator *string `json:"operator"`
	Token    string  `json:"token,omitempty"` // the name of a token from admin.tokens
	Kind     string  `json:"kind"`            // key, prefix, tag, bucket or all
	Bucket   string  `json:"bucket,omitempty"`
	// Names are the first keys or tags, or the prefix. Count is the number of all of them.
	Names []string `json:"names"`
	Count int      `json:"count"`
	Soft  bool     `json:"soft"`
	// LeftOut and Warnings are those of the response to the request.
	LeftOut  []string `json:"left_out,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

var kinds = map[purge.Kind]string{
	purge.Object: "key", purge.Prefix: "prefix", purge.Tag: "tag", purge.Bucket: "bucket", purge.All: "all",
}

// NewPurge describes an order whose scopes are of one kind and in one bucket, as those of operators are. operator
// is nil for the admin token.
func NewPurge(o *purge.Order, at time.Time, operator *string) Purge {
	p := Purge{ID: o.ID, Time: at.UTC(), Soft: o.Soft, Names: []string{}}
	if operator != nil {
		runes := []rune(*operator)
		name := string(runes[:min(len(runes), maxOperatorRunes)])
		p.Operator = &name
	}
	for _, s := range o.Scopes {
		p.Kind, p.Bucket = kinds[s.Kind], s.Bucket
		if s.Name == "" {
			continue
		}
		if p.Count++; p.Count <= maxNames {
			p.Names = append(p.Names, s.Name)
		}
	}
	return p
}

// SetReservations records the buckets that the purge has left out, and its first warnings.
func (p *Purge) SetReservations(leftOut, warnings []string) {
	p.LeftOut = leftOut
	for _, text := range warnings[:min(len(warnings), maxNames)] {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%.*s", maxWarningRunes, text))
	}
}

// Purges has the newest MaxPurges purges. The zero value is empty. Safe for concurrent use.
type Purges struct {
	mu      sync.Mutex
	all     []Purge // the newest first
	changes uint64
}

func newestFirst(a, b Purge) int {
	return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Node, b.Node))
}

// Add adds purges. Of several with one id and token it keeps the oldest, because a repeated request has no effect.
func (p *Purges) Add(more ...Purge) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, added := range more {
		isSame := func(kept Purge) bool { return kept.ID == added.ID && kept.Token == added.Token }
		if same := slices.IndexFunc(p.all, isSame); same >= 0 {
			// A copy that has passed through a node of 0.10.0 lacks the warnings.
			if cmp.Or(newestFirst(added, p.all[same]), len(added.Warnings)-len(p.all[same].Warnings)) <= 0 {
				continue
			}
			p.all = slices.Delete(p.all, same, same+1)
		}
		if at, _ := slices.BinarySearchFunc(p.all, added, newestFirst); at < MaxPurges {
			p.all = slices.Insert(p.all[:min(len(p.all), MaxPurges-1)], at, added)
			p.changes++
		}
	}
}

// Newest returns at most limit purges, the newest first. The caller must not modify their names.
func (p *Purges) Newest(limit int) []Purge {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.all[:max(0, min(limit, len(p.all)))])
}

// Changes returns a number that grows whenever Add changes the purges.
func (p *Purges) Changes() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.changes
}
