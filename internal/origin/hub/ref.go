package hub

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

const (
	// refTime limits the wait for a branch's commit, so that the cache serves the last one before the Python client
	// gives up, after 10 s.
	refTime = 6 * time.Second
	// maxRest is the longest time for which a branch rests.
	maxRest = 10 * time.Second
)

// ref finds the commit of a branch or tag. After a timeout or a 429 the branch rests, and its requests fail unsent.
// Otherwise each pod of a starting cluster would wait for the Hub, and add to the requests that it refuses.
func (c *call) ref(ctx context.Context) (*entity, error) {
	h, name := c.hub, c.fetch.Key.Name
	rest := min(h.o.Refresh, maxRest)
	if status, isResting := h.resting.Get(name, h.o.Now()); isResting {
		return nil, &object.OriginError{
			Status: status, Message: "The Hub is slow, or limits the requests of this mirror.",
			RetryAfter: int(rest / time.Second), Unsent: true,
		}
	}
	limited, cancel := context.WithTimeout(ctx, refTime)
	defer cancel()
	found, err := c.readRef(limited)
	switch refused, _ := errors.AsType[*object.OriginError](err); {
	case refused != nil && refused.Status == http.StatusTooManyRequests:
		refused.RetryAfter = max(refused.RetryAfter, int(maxRest/time.Second)) // too long for the node to wait
		h.resting.Add(name, cache.Entry[int]{Value: refused.Status, Until: h.o.Now().Add(rest)})
	case err != nil && limited.Err() != nil && ctx.Err() == nil:
		h.resting.Add(name, cache.Entry[int]{Value: http.StatusServiceUnavailable, Until: h.o.Now().Add(rest)})
	}
	return found, err
}

func (c *call) readRef(ctx context.Context) (*entity, error) {
	text, _, err := c.readJSON(ctx, "expand=sha")
	if err != nil {
		return nil, err
	}
	commit, err := c.commitIn(text)
	if err != nil {
		return nil, err
	}
	if commit == "" {
		return nil, broken("a revision without its commit")
	}
	field := object.Field{Name: hubname.CommitField, Value: commit}
	return inMemory([]byte(commit), "text/plain", c.hub.untilRefresh(), field), nil
}

// commitIn returns the commit that a repository's description names; "" for none.
func (c *call) commitIn(text []byte) (string, error) {
	var repo struct{ ID, SHA string }
	err := json.Unmarshal(text, &repo)
	switch named, isValid := hubname.ParseRepo(c.name.Repo.Kind + "/" + repo.ID); {
	case err != nil, repo.SHA != "" && !hubname.IsCommit(repo.SHA):
		return "", broken("an invalid description of a repository")
	case isValid && named != c.name.Repo && strings.EqualFold(named.ID, c.name.Repo.ID):
		return "", movedTo(repo.ID)
	}
	return repo.SHA, nil
}
