package wire

import (
	"strings"
	"testing"
)

func TestSelectRows(t *testing.T) {
	for only, want := range map[string]string{
		"cold-10ms-1500":             "cold-10ms-1500",
		"upload,hop-loss":            "upload hop-loss-1500 hop-loss-9001",
		"50ms-9001,hop-50ms":         "cold-50ms-9001 hop-50ms-9001 hop-50ms-1500",
		"cold-10ms-1500,cold-10ms-1": "an error",
		"tls,":                       "an error",
	} {
		rows, err := selectRows(only)
		var names []string
		for _, r := range rows {
			names = append(names, r.name)
		}
		if err != nil {
			names = append(names, "an error")
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("-only %s: got %s (%v), want %s", only, got, err, want)
		}
	}
}
