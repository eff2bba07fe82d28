package main

import (
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/obs/tail"
)

func TestALineOfTailStaysOneLine(t *testing.T) {
	l := tail.Line{
		Node: "n", Status: 200, Method: "GET", Bucket: "b", Key: "a\n\x1b[2J", Client: "x reason=y", Reason: "uncached",
		Duration: 30, Phases: tail.Phases{S3: 29, Send: 1},
	}
	const want = ` n 200 GET "b/a\n\x1b[2J" client="x reason=y" reason=uncached bytes=0 took=30.0ms s3=29.0ms`
	if got := tailText(&l); !strings.HasSuffix(got, want) {
		t.Errorf("got %s, want a time and %s", got, want)
	}
}

func TestTailReportsEachGapOnce(t *testing.T) {
	var out strings.Builder
	old := admin.NodeFault{Node: "known"}
	reportGaps(&out, &admin.Tail{Viewer: "v", Missing: []admin.NodeFault{old}},
		&admin.Tail{Lost: 7, Began: []string{"back"}, Missing: []admin.NodeFault{old, {Node: "gone"}}})
	for text, want := range map[string]bool{"7 lines are lost": true, "back from now on": true, "of gone": true, "known": false} {
		if got := strings.Contains(out.String(), text); got != want {
			t.Errorf("%q has %q: %t, want %t", out.String(), text, got, want)
		}
	}
}
