package setup

import (
	"testing"
	"testing/fstest"
)

func TestProposedMemory(t *testing.T) {
	for _, c := range []struct{ machine, limit, want string }{
		{"MemTotal:       67108864 kB\nMemFree: 1 kB\n", "max\n", "16GiB"},
		{"MemTotal:       67108864 kB\n", "2147483648\n", "512MiB"},
		{"MemTotal: 1000000 kB\n", "9223372036854771712\n", "192MiB"},
		{"MemTotal: 100000 kB\n", "", "64MiB"},
		{"", "", DefaultMemory},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte(c.machine)}, "sys/fs/cgroup/memory.max": {Data: []byte(c.limit)}}
		if got := ProposeMemory(root); got != c.want {
			t.Errorf("%q with the limit %q: got %s, want %s", c.machine, c.limit, got, c.want)
		}
	}
}
