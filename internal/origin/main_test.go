package origin

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rookery/internal/object"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// within returns a context that ends a test instead of letting it hang.
func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// asOriginError returns the OriginError in err, or nil.
func asOriginError(err error) *object.OriginError {
	var refused *object.OriginError
	errors.As(err, &refused)
	return refused
}

func failed(t *testing.T, err error) {
	t.Helper()
	if err == nil {
		t.Error("an invalid request succeeded")
	}
}
