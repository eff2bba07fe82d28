package council

import (
	"context"
	"log/slog"
	"strings"

	"github.com/hashicorp/go-hclog"
)

// raftLog returns a logger that passes raft's messages to the given logger at debug level. raft reports unreachable
// members and elections as errors, but these need no higher level: raft handles both itself, and the node's status
// shows both.
func raftLog(to *slog.Logger) hclog.Logger {
	if !to.Enabled(context.Background(), slog.LevelDebug) {
		return hclog.NewNullLogger()
	}
	return hclog.New(&hclog.LoggerOptions{
		Level: hclog.Info, Output: logWriter{to}, DisableTime: true,
	})
}

type logWriter struct{ to *slog.Logger }

// Write logs one line. It never fails.
func (w logWriter) Write(line []byte) (int, error) {
	w.to.Debug(strings.TrimSpace(string(line)), "room", "raft")
	return len(line), nil
}
