package gatewaytest

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"rookery/internal/obs/audit"
	"rookery/internal/testkit"
)

// Log collects what an audit log or a logger writes. It is safe for concurrent use.
type Log struct{ testkit.Log }

// Close does nothing.
func (*Log) Close() error { return nil }

// Entries returns the entries of an audit log, without their times.
func (e *Log) Entries(t *testing.T) (all []audit.Entry) {
	t.Helper()
	for line := range strings.Lines(e.String()) {
		var one audit.Entry
		testkit.Must(t, json.Unmarshal([]byte(line), &one))
		one.Time = time.Time{}
		all = append(all, one)
	}
	return all
}
