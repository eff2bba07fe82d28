package authn

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

func liveBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // the first one leaves the contents of pools
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestMemoryOfCoversTheHeap(t *testing.T) {
	list := func(element string, n int) string { return `{"a":[` + strings.Repeat(element+",", n) + `null]}` }
	members := func(n int) string {
		text := `{"":true`
		for i := range n - 1 {
			text += fmt.Sprintf(`,"%d":%[1]d`, i)
		}
		return text + "}"
	}
	groups := `{"a":[null` // the decoder would store equal strings once
	for i := range 200 {
		groups += fmt.Sprintf(`,"%08d-8b86-4011-b42d-00c04fc964ff"`, i)
	}
	for name, text := range map[string]string{
		"groups":        groups + "]}",
		"numbers":       list("0", 1000),
		"empty objects": list("{}", 1000),
		"small objects": list(`{"":{}}`, 500),
		"arrays":        list("[[0]]", 500),
		"nine members":  list(members(9), 50),
		"900 members":   members(900),
		"a long text":   `{"a":"` + strings.Repeat("a", 7000) + `"}`,
	} {
		all := make([]map[string]any, 40)
		before := liveBytes()
		for i := range all {
			var err error
			all[i], err = ParseObject([]byte(text))
			testkit.Must(t, err)
		}
		used := (liveBytes() - before) / len(all)
		if got := MemoryOf(all[0]); got < used || got > 2*used {
			t.Errorf("%s: got %d bytes, want between %d and twice as many", name, got, used)
		}
		runtime.KeepAlive(all)
	}
}
