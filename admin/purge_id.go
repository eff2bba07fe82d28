package admin

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"rookery/internal/obs/history"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
)

// The council takes two orders with one id for the same purge. So the id that a named token chooses goes into the log
// with the token's name, which nodes of every release keep apart. Clients only see the id that they have chosen.

// loggedID returns the id under which the council has a purge. token is "" for the admin token and for operators.
func loggedID(token, id string) string {
	if token == "" {
		return id
	}
	logged := "token:" + token + ":" + id
	if len(logged) > purge.MaxIDBytes {
		return fmt.Sprintf("token:%x", sha256.Sum256([]byte(logged)))
	}
	return logged
}

// tokenOf returns the name of a request's named token; "" if it has another one.
func tokenOf(ctx context.Context) string {
	if v := viewerOf(ctx); v != nil && v.named != nil {
		return v.named.Name
	}
	return ""
}

// purgeFinder finds a purge by the id that its sender has chosen.
type purgeFinder struct {
	council Council
	log     PurgeLog // may be nil
	tokens  []namedGuard
}

// find returns the progress of the sender's own purge with an id, or else that of another token's.
func (f purgeFinder) find(ctx context.Context, id string) (*council.Report, error) {
	own := tokenOf(ctx)
	report, err := f.council.Progress(ctx, loggedID(own, id))
	if !errors.Is(err, council.ErrUnknown) {
		return report, err
	}
	for _, token := range f.likelySenders(ctx, id) {
		if token == own {
			continue
		}
		if report, err = f.council.Progress(ctx, loggedID(token, id)); !errors.Is(err, council.ErrUnknown) {
			return report, err
		}
	}
	return nil, fmt.Errorf("%w: %q", council.ErrUnknown, id)
}

// likelySenders returns the tokens that may have sent a purge. Those in the history come first: by their
// distance, and then the newest first. The history also has tokens that were revoked since.
func (f purgeFinder) likelySenders(ctx context.Context, id string) (tokens []string) {
	add := func(token string) {
		if !slices.Contains(tokens, token) {
			tokens = append(tokens, token)
		}
	}
	if f.log != nil {
		past, _ := f.log.Newest(ctx, history.MaxPurges) // the configured tokens stand in for missing nodes
		past = slices.DeleteFunc(past, func(p history.Purge) bool { return p.ID != id })
		slices.SortStableFunc(past, func(a, b history.Purge) int { return distance(ctx, &a) - distance(ctx, &b) })
		for i := range past {
			add(past[i].Token)
			add("") // records of 0.6.0 have every id as it is
		}
	}
	add("")
	for _, t := range f.tokens {
		add(t.Name)
	}
	return tokens
}

// distance is 0 for a purge of the sender's own token, 1 for another one in its buckets, and otherwise 2.
func distance(ctx context.Context, p *history.Purge) int {
	switch {
	case p.Token == tokenOf(ctx):
		return 0
	case isForeign(ctx, p.Bucket):
		return 2
	}
	return 1
}

// withID returns a copy of a report with the id that its sender has chosen.
func withID(r *council.Report, id string) *council.Report {
	shown := *r
	shown.ID = id
	return &shown
}
