package derive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

// bench is a Deriver with the kind "test", whose Maker gives a fixed result.
type bench struct {
	deriver *Deriver
	set     *metrics.Set
	now     time.Time
	result  object.Derived
	err     error
	calls   int
	reads   []object.Range // of the source
}

func newBench(err error) *bench {
	b := &bench{set: metrics.NewSet(), now: time.Unix(1e9, 0), err: err, result: object.Derived{Body: []byte("abc")}}
	b.deriver = New(Options{Makers: map[string]Maker{"test": b}, Metrics: b.set, Now: func() time.Time { return b.now }})
	return b
}

func (b *bench) Derive(ctx context.Context, _ object.Key, source object.Original) (*object.Derived, error) {
	b.calls++
	for _, r := range b.reads {
		_, _ = source.Open(ctx, r) // it has no body
	}
	if b.err != nil {
		return nil, b.err
	}
	return &b.result, nil
}

func (b *bench) ask(ctx context.Context, name, variant, etag string) error {
	source := object.Original{Info: &object.Info{Version: object.VersionOf(etag, 10), Size: 10}}
	source.Open = func(context.Context, object.Range) (io.ReadCloser, error) { return nil, nil }
	_, err := b.deriver.Derive(ctx, object.Key{Bucket: "b", Name: name, Variant: variant}, source)
	return err
}

func (b *bench) wantMetrics(t *testing.T, lines ...string) {
	t.Helper()
	var page strings.Builder
	b.set.WritePrometheus(&page)
	for _, line := range lines {
		if !strings.Contains(page.String(), "rookery_derive_"+line+"\n") {
			t.Errorf("no %s in\n%s", line, &page)
		}
	}
}

func TestMakerIsChosenByKind(t *testing.T) {
	b := newBench(nil)
	if err := b.ask(t.Context(), "o", "video:test:1", "1"); !errors.Is(err, object.ErrCannotDerive) || b.calls != 0 {
		t.Error(err)
	}
	for _, b.result.Unchanged = range []bool{false, true} {
		if err := b.ask(t.Context(), "o", "test:a:b", "1"); err != nil {
			t.Error(err)
		}
	}
	b.wantMetrics(t, `jobs_total{kind="test",outcome="made"} 1`, `jobs_total{kind="test",outcome="unchanged"} 1`,
		`output_bytes_total{kind="test"} 3`, `duration_seconds_count{kind="test"} 1`)
}

func TestSourceBytesAreThoseThatAJobReads(t *testing.T) {
	whole, start := object.Range{}, object.Range{Kind: object.FromTo, Last: 2}
	for want, reads := range map[int][]object.Range{0: nil, 6: {start, start}, 10: {start, whole}} {
		b := newBench(nil)
		b.reads = reads
		if err := b.ask(t.Context(), "o", "test:", "1"); err != nil {
			t.Error(err)
		}
		b.wantMetrics(t, fmt.Sprintf(`source_bytes_total{kind="test"} %d`, want))
	}
}

func TestWhichFailuresAreRemembered(t *testing.T) {
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		ctx     context.Context
		err     error
		outcome outcome
		lasts   time.Duration
	}{
		{t.Context(), fmt.Errorf("wrapped: %w", &object.DeriveError{Status: 415}), refused, failureLifetime},
		{t.Context(), &object.DeriveError{Status: 500}, failed, failureLifetime},
		{t.Context(), &object.DeriveError{Status: 504}, timeout, failureLifetime},
		{t.Context(), &object.DeriveError{Status: 503, RetryAfter: time.Second}, failed, time.Second},
		{t.Context(), &object.DeriveError{Status: 503, Code: worker.CodeBusy, RetryAfter: time.Second}, busy, 0},
		{t.Context(), object.ErrGone, aborted, 0},
		{t.Context(), object.ErrCannotDerive, unsupported, 0},
		{gone, &object.DeriveError{Status: 400}, aborted, 0},
	} {
		b := newBench(c.err)
		first := b.ask(c.ctx, "o", "test:", "1")
		b.wantMetrics(t, fmt.Sprintf(`jobs_total{kind="test",outcome=%q} 1`, c.outcome))
		b.err = nil
		if c.lasts > 0 {
			b.now = b.now.Add(c.lasts - 1)
			if again := b.ask(t.Context(), "o", "test:", "1"); again == nil || !errors.Is(first, again) || b.calls != 1 {
				t.Errorf("%v, and then %v after %d calls", first, again, b.calls)
			}
			b.now = b.now.Add(1)
		}
		if err := b.ask(t.Context(), "o", "test:", "1"); err != nil {
			t.Errorf("%v lasts longer than %v", err, c.lasts)
		}
	}
}

func TestFailureBelongsToOneVariantOfOneVersion(t *testing.T) {
	b := newBench(&object.DeriveError{Status: 400})
	_ = b.ask(t.Context(), "o", "test:a", "1")
	b.err = nil
	for _, other := range [][3]string{{"p", "test:a", "1"}, {"o", "test:b", "1"}, {"o", "test:a", "2"}} {
		if err := b.ask(t.Context(), other[0], other[1], other[2]); err != nil {
			t.Errorf("%q: %v", other, err)
		}
	}
}
