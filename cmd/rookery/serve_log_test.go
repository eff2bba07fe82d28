package main

import (
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"
)

// With log.format: json every line of the log is JSON, also if the node cannot start.
func TestAJSONLogHasOnlyJSONLines(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	port := taken.Addr().(*net.TCPAddr).Port
	text := fmt.Sprintf(oneNode, t.TempDir(), port, 2, 3, 4)
	for name, c := range map[string]struct{ more, says string }{
		"two faults":         {"log: {format: json}\nbukets: 1\nnodes: 1\n", ":10:1"},
		"not YAML":           {"log: {format: json}\nbuckets: [{\n", "rookery.yaml:"},
		"a port in use":      {"log: {format: json}\n", "address already in use"},
		"the former section": {"logging:\n  level: info\n  format: \"json\"\nbukets: 1\n", "bukets"},
	} {
		t.Run(name, func(t *testing.T) {
			r := rookery(t, nil, "serve", "--config", writeConfig(t, text+c.more))
			if r.code != exitFailed || !strings.Contains(r.stderr, c.says) {
				t.Errorf("exit code %d, %q is not in %s", r.code, c.says, r.stderr)
			}
			for line := range strings.Lines(r.stderr) {
				if !json.Valid([]byte(line)) {
					t.Errorf("not JSON: %s", line)
				}
			}
		})
	}
	r := rookery(t, nil, "serve", "--config", writeConfig(t, text+"# format: json\nbukets: 1\n"))
	if json.Valid([]byte(r.stderr)) || !strings.Contains(r.stderr, "rookery.yaml:10:1: bukets") {
		t.Errorf("a log in plain text: %s", r.stderr)
	}
}
