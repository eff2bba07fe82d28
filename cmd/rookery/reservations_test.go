package main

import (
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/obs/tail"
	"rookery/internal/prewarm"
)

func TestLinesSayWhatThePageSays(t *testing.T) {
	task := prewarm.Task{State: prewarm.Complete}
	task.Failed = 1
	s := status{Stopped: []admin.StoppedNode{{Name: "rook-2", At: time.Unix(0, 0).UTC()}}}
	for got, want := range map[string]string{
		warmLine(&task): "ended with errors: ",
		tailText(&tail.Line{Method: "GET", Bucket: "b", Key: "img/", IsList: true}): " LIST b/img/ ",
		strings.Join(strings.Fields(s.text()), " "):                                 "rook-2 stopped - - - since 1970-01-01T00:00:00Z",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to have %q", got, want)
		}
	}
}
