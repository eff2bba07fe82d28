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
	// holdWithin is how long a query waits for memory. The wait must end, because the query holds memory itself.
	holdWithin = time.Second
)

// holdSteps are the amounts in which a query reserves memory. The last one repeats.
var holdSteps = [...]int64{64 << 10, 256 << 10, 2 << 20}

// budget counts what one query uses. The first limit that is exceeded ends the query. Safe for concurrent use.
type budget struct {
	limits *Options
	plan   *plan
	count  func(requests int) error // in the caller's rate limits
	ctx    context.Context
	stop   context.CancelCauseFunc

	answerBytes atomic.Int64

	mu     sync.Mutex
	points int
	spare  int64 // bytes that are reserved and not in use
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

// hold reserves memory until free is called.
func (b *budget) hold(bytes int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.spare -= bytes; b.spare < 0 && b.ctx.Err() == nil; {
		step := holdSteps[min(len(b.held), len(holdSteps)-1)]
		ctx, cancel := context.WithTimeout(b.ctx, holdWithin)
		free, err := b.limits.Hold(ctx, step)
		cancel()
		if err != nil {
			return b.end(object.ErrBusy)
		}
		b.spare, b.held = b.spare+step, append(b.held, free)
	}
	return b.ctx.Err()
}

// free releases the memory of a query that has ended. It may be called again.
func (b *budget) free() {
	for _, free := range b.held {
		free()
	}
	b.held = nil
}
