package graphql

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// The points of inner requests. At AWS a list costs 12.5 times as much as a HEAD.
const listPoints, objectPoints = 13, 1

const (
	// leastFieldBytes is what a field counts for at least, because the library needs far more memory than its text.
	leastFieldBytes = 48
	// errorBytes is the size of a field's error, apart from its message and the names in its path.
	errorBytes = 100
	// firstHold is the memory with which a query begins. Most need no more.
	firstHold = 32 << 10
	// holdWithin is how long a query waits for memory while it holds more than that. Queries may wait for each other.
	holdWithin = time.Second
)

// budget counts what one query uses. The first limit that is exceeded ends the query. Safe for concurrent use.
type budget struct {
	limits *Options
	plan   *plan
	count  func(requests int) error // in the caller's rate limits
	memory *serve.Limits
	ctx    context.Context
	stop   context.CancelCauseFunc

	answerBytes atomic.Int64

	mu         sync.Mutex
	points     int
	used, held int64 // bytes of memory
}

// limitError returns the error for a query that is beyond a limit.
func limitError(code, message string) *s3api.Error {
	return &s3api.Error{Status: http.StatusBadRequest, Code: code, Message: message}
}

// end ends the query with an error, and returns the error for the resolver. The client gets only the first one.
func (b *budget) end(err error) error {
	b.stop(s3api.ErrorOf(b.ctx, err))
	return context.Canceled
}

// pay takes points for work that has not begun.
func (b *budget) pay(points int) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.ctx.Err(); err != nil {
		return err
	}
	if b.points+points > b.limits.MaxCost {
		message := fmt.Sprintf("The query costs more than %d points.", b.limits.MaxCost)
		return b.end(limitError("CostLimitExceeded", message))
	}
	if err := b.count(points); err != nil {
		return b.end(err)
	}
	b.points += points
	return nil
}

// grow counts bytes of the answer, and reserves memory for them: for the library's copy and for the final one.
func (b *budget) grow(bytes int) error {
	if b.answerBytes.Add(int64(bytes)) > b.limits.MaxAnswer {
		return b.end(tooLarge(b.limits.MaxAnswer))
	}
	return b.hold(2 * int64(bytes))
}

func tooLarge(maxAnswer int64) *s3api.Error {
	return limitError("AnswerTooLarge", fmt.Sprintf("The answer would have more than %d bytes.", maxAnswer))
}

// growByElements counts the names and short values of the fields of n objects, which the field with that name returns.
func (b *budget) growByElements(field string, n int) error {
	return b.grow(n * b.plan.widths[field] * max(leastFieldBytes, b.plan.nameBytes+len(`"":"2006-01-02T15:04:05Z",`)))
}

// encodedBytes returns the size of a string in JSON.
func encodedBytes(s string) int {
	size := len(s) + len(`"",`)
	for _, c := range []byte(s) {
		switch {
		case c < ' ', c == '<', c == '>', c == '&':
			size += len(`u003c`)
		case c == '"', c == '\\':
			size++
		}
	}
	return size
}

// text counts a string of the answer, and returns it. If that exceeds a limit, the answer is dropped anyway.
func (b *budget) text(s string) string {
	if b.grow(encodedBytes(s)) != nil {
		return ""
	}
	return s
}

// optional is text for a field that is null instead of empty.
func (b *budget) optional(s string) *string {
	if s == "" {
		return nil
	}
	return new(b.text(s))
}

// fail counts the error of a field, and returns it in the form for the client.
func (b *budget) fail(err error) error {
	p := s3api.ErrorOf(b.ctx, err)
	if err := b.grow(errorBytes + len(p.Message) + 3*b.plan.nameBytes); err != nil {
		return err
	}
	return failure{p}
}

// hold reserves more memory, until the response is complete.
func (b *budget) hold(bytes int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used += max(0, bytes)
	return b.holdAtLeast(b.used)
}

// holdAhead reserves memory that later calls of hold use.
func (b *budget) holdAhead(bytes int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.holdAtLeast(b.used + bytes)
}

// holdAtLeast is for callers that hold mu.
func (b *budget) holdAtLeast(total int64) error {
	if total <= b.held || b.ctx.Err() != nil {
		return b.ctx.Err()
	}
	ctx := b.ctx
	if b.held > firstHold {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, holdWithin)
		defer cancel()
	}
	b.held = firstHold
	if total > firstHold {
		b.held = total + min(total, serve.ListBytes) // so that a query waits seldom
	}
	if b.memory.Hold(ctx, b.held) != nil {
		return b.end(object.ErrBusy)
	}
	return nil
}

// heldBuffer is a buffer that holds memory before it grows.
type heldBuffer struct {
	budget *budget
	text   []byte
}

func (h *heldBuffer) Write(p []byte) (int, error) {
	if err := h.budget.hold(int64(len(p))); err != nil {
		return 0, err
	}
	h.text = append(h.text, p...)
	return len(p), nil
}
