package cluster

import (
	"log/slog"
	"testing"
)

func TestGossipLogLevels(t *testing.T) {
	const closed = "Failed to send gossip to x: write udp y->x: use of closed network connection"
	for line, want := range map[string]string{
		"[DEBUG] memberlist: Stream connection from=x": "DEBUG Stream connection from=x room=gossip",
		"[INFO] memberlist: Suspect b has failed":      "DEBUG Suspect b has failed room=gossip",
		"[WARN] memberlist: Refuting":                  "WARN Refuting room=gossip",
		"[ERR] memberlist: Push/Pull failed":           "WARN Push/Pull failed room=gossip",
		"[ERROR] memberlist: Failed":                   "WARN Failed room=gossip",
		"[ERR] memberlist: " + closed:                  "DEBUG " + closed + " room=gossip",
		"Err: Could not set the deadline":              "WARN Err: Could not set the deadline room=gossip",
	} {
		var l lines
		loudLog(slog.New(&l)).Print(line)
		if len(l.kept) != 1 || l.kept[0] != want {
			t.Errorf("%q became %q, want %q", line, l.kept, want)
		}
	}
}
