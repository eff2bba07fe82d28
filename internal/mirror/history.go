package mirror

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
)

// The fields in which a branch's object has its history.
const (
	// historyField has ID@COMMIT@REPLACED for each snapshot, with blanks between them.
	historyField = "X-Hub-History"
	// pendingField is set while the newest snapshot needs files that the cluster lacks.
	pendingField = "X-Hub-Pending"
)

// maxHistory limits the snapshots of a branch.
const maxHistory = 8

// history is the state of a branch.
type history struct {
	name   hubname.Name
	cached *object.Info // nil if the branch has no commit and no redirect in the cache
	// steps are the snapshots of the last 30 days, the newest first. After a rename they have the new id.
	steps     []step
	isPending bool
}

type step struct {
	snapshot
	replaced int64 // Unix time; 0 for the newest
}

// history returns the cached state of a branch, without the commits that were purged.
func (b *bucket) history(ctx context.Context, n hubname.Name) *history {
	h, info := &history{name: n}, b.Info(ctx, b.key(n.String()))
	if info == nil || hubname.RefusalOf(info) != nil && movedTo(info) == "" {
		return h
	}
	h.cached, h.isPending = info, info.Get(pendingField) != ""
	text := info.Get(historyField)
	if text == "" {
		text = n.Repo.ID + "@" + info.Get(hubname.CommitField)
	}
	for word := range strings.FieldsSeq(text) {
		parts := append(strings.Split(word, "@"), "", "")
		s := step{snapshot: snapshot{hubname.Repo{Kind: n.Repo.Kind, ID: parts[0]}, parts[1]}}
		s.replaced, _ = strconv.ParseInt(parts[2], 10, 64) // 0 if it is missing
		isRecent := s.replaced == 0 || time.Since(time.Unix(s.replaced, 0)) < hubname.WhileFailing
		if hubname.IsCommit(s.commit) && isRecent && !b.isCommitPurged(s.snapshot, info.PurgeIndex) {
			h.steps = append(h.steps, s)
		}
	}
	return h
}

func (b *bucket) isCommitPurged(s snapshot, since object.PurgeIndex) bool {
	return b.purgesSince(s.file("").String(), since) == purge.Dead ||
		b.purgesSince(s.repo.Prefix()+"api/"+s.commit+"/", since) == purge.Dead
}

// hasMoved reports whether the Hub has redirected the branch's name.
func (h *history) hasMoved() bool {
	return movedTo(h.cached) != "" || slices.ContainsFunc(h.steps, func(s step) bool { return s.repo != h.name.Repo })
}

// announces reports whether the cached object leads clients to a snapshot.
func (h *history) announces(s snapshot) bool {
	if s.repo != h.name.Repo {
		return movedTo(h.cached) == s.repo.ID
	}
	return h.cached != nil && h.cached.Get(hubname.CommitField) == s.commit
}

// add makes a snapshot the newest. A full history loses its oldest one, unless that is the one to keep.
func (h *history) add(newest, keep snapshot) {
	h.steps = slices.DeleteFunc(h.steps, func(s step) bool { return s.snapshot == newest })
	if len(h.steps) > 0 && h.steps[0].replaced == 0 {
		h.steps[0].replaced = time.Now().Unix()
	}
	h.steps = slices.Insert(h.steps, 0, step{snapshot: newest})
	if last := len(h.steps) - 1; last >= maxHistory {
		if h.steps[last].snapshot == keep {
			last--
		}
		h.steps = slices.Delete(h.steps, last, last+1)
	}
}

// announce returns the branch's object: the commit of a snapshot, or a redirect to its repository.
func (h *history) announce(s snapshot, fresh time.Duration) *local {
	words := make([]string, len(h.steps))
	for i, s := range h.steps {
		words[i] = fmt.Sprintf("%s@%s@%d", s.repo.ID, s.commit, s.replaced)
	}
	fields := []object.Field{{Name: historyField, Value: strings.Join(words, " ")}}
	if h.isPending {
		fields = append(fields, object.Field{Name: pendingField, Value: "true"})
	}
	lifetime := hubname.CacheControl(fresh, hubname.WhileFailing)
	if s.repo != h.name.Repo {
		return refusal(&hubname.Refusal{Status: http.StatusTemporaryRedirect, MovedTo: s.repo.ID}, lifetime, fields...)
	}
	fields = append(fields, object.Field{Name: hubname.CommitField, Value: s.commit})
	return inMemory([]byte(s.commit), "text/plain", lifetime, fields...)
}
