package observe

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/serve"
)

func TestFirstBytesAreCountedByWhatTheyWaitedFor(t *testing.T) {
	sum := regexp.MustCompile(`rookery_first_byte_seconds_sum\{bucket="b",source="(\w+)"\} 0.25\n`)
	for name, c := range map[string]struct {
		event serve.Event
		want  string
	}{
		"hit":          {serve.Event{Cached: true, Source: object.SourceDisk, Outcome: object.Hit}, "disk"},
		"stale":        {serve.Event{Cached: true, Source: object.SourceHot, Outcome: object.Stale}, "hot"},
		"owner's hit":  {serve.Event{Cached: true, Source: object.SourcePeer, OwnerSource: object.SourceHot}, "peer"},
		"owner's miss": {serve.Event{Cached: true, Source: object.SourcePeer, OwnerSource: object.SourceOrigin}, "origin"},
		"confirmed":    {serve.Event{Cached: true, Source: object.SourceHot, Outcome: object.Revalidated}, "origin"},
		"permitted":    {serve.Event{Cached: true, Source: object.SourceHot, AskedPermission: true}, "origin"},
		"missed HEAD":  {serve.Event{Cached: true, Outcome: object.Miss}, "origin"},
		"list":         {serve.Event{Cached: true, Source: object.SourceHot, IsDocument: true}, ""},
		"error":        {serve.Event{Status: 503}, ""},
	} {
		set, e := metrics.NewSet(), &c.event
		e.Started = time.Now()
		e.Answered, e.Took = e.Started.Add(time.Second/4), time.Minute
		newMeter(set, &serve.Route{Bucket: "b"}).Done(e)
		var page strings.Builder
		set.WritePrometheus(&page)
		got := ""
		if found := sum.FindStringSubmatch(page.String()); found != nil {
			got = found[1]
		}
		if got != c.want {
			t.Errorf("%s: got 0.25 s for the source %q, want %q", name, got, c.want)
		}
	}
}

func BenchmarkFirstByteOfAHit(b *testing.B) {
	m := newMeter(metrics.NewSet(), &serve.Route{Bucket: "b"})
	e := &serve.Event{Cached: true, Source: object.SourceHot, Started: time.Now(), Answered: time.Now()}
	for b.Loop() {
		m.timeFirstByte(e, int(e.Source))
	}
}
