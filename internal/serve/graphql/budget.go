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
)

// The points of inner requests. At AWS a list costs 12.5 times as much as a HEAD.
const listPoints, objectPoints = 13, 1

const (
	// leastFieldBytes is what a field counts for at least, because the library needs far more memory than its text.
	leastFieldBytes = 48
	// errorBytes is the size of a field's error, apart from its message and the names in its path.
	errorBytes = 100
	// holdStep is the unit in which memory is reserved, and holdWithin how long a query waits for it. The wait must
	// end, because queries that wait hold memory themselves.
	holdStep, holdWithin = 64 << 10, time.Second
)

// budget counts what one query uses. The first limit that is exceeded ends the query. Safe for concurrent use.
type budget struct {
	limits *Options
	plan   *plan
	count  func(requests int) error // in the caller's rate limits
	ctx    context.Context
	stop   context.CancelCauseFunc

	answerBytes atomic.Int64
	spare       atomic.Int64 // bytes that are reserved and not in use

	mu     sync.Mutex
	points int
	held   []func()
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
		return b.end(limitError("CostLimitExceeded", fmt.Sprintf("The query costs more than %d points.", b.limits.MaxCost)))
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
		return b.end(b.tooLarge())
	}
	return b.hold(2 * int64(bytes))
}

func (b *budget) tooLarge() *s3api.Error {
	return limitError("AnswerTooLarge", fmt.Sprintf("The answer would have more than %d bytes.", b.limits.MaxAnswer))
}

// growByElements counts the names and short values of the fields of n objects, which the field with that name returns.
func (b *budget) growByElements(field string, n int) error {
	return b.grow(n * b.plan.widths[field] * max(leastFieldBytes, b.plan.nameBytes+len(`"":"2006-01-02T15:04:05Z",`)))
}

// text counts a string of the answer, and returns it. If that exceeds a limit, the answer is dropped anyway.
func (b *budget) text(s string) string {
	size := len(s) + len(`"",`)
	for _, c := range []byte(s) {
		switch {
		case c < ' ', c == '<', c == '>', c == '&':
			size += len(`u003c`)
		case c == '"', c == '\\':
			size++
		}
	}
	if b.grow(size) != nil {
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

// hold reserves memory until free is called.
func (b *budget) hold(bytes int64) error {
	if err := b.ctx.Err(); err != nil || b.spare.Add(-bytes) >= 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(b.ctx, holdWithin)
	defer cancel()
	for missing := bytes; missing > 0; missing -= holdStep {
		free, err := b.limits.Hold(ctx, holdStep)
		if err != nil {
			return b.end(object.ErrBusy)
		}
		b.spare.Add(holdStep)
		b.mu.Lock()
		b.held = append(b.held, free)
		b.mu.Unlock()
	}
	return nil
}

// free releases the memory of a query that has ended. It may be called again.
func (b *budget) free() {
	for _, free := range b.held {
		free()
	}
	b.held = nil
}
