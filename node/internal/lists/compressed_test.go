package lists

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit"
)

// randomPage returns a query and its 1,000 names, as in a repository of restic.
func randomPage(n int) (q object.Query, text []byte) {
	random := rand.NewChaCha8([32]byte{byte(n)})
	for range 1000 {
		var id [48]byte
		random.Read(id[:])
		text = fmt.Appendf(text, "<Contents><Key>data/%x</Key><LastModified>%s</LastModified><ETag>&quot;%x&quot;</ETag>"+
			"<Size>%d</Size><StorageClass>STANDARD</StorageClass></Contents>",
			id[:32], time.Unix(17e8+int64(random.Uint64()%1e8), 0).UTC().Format(time.RFC3339), id[32:], random.Uint64()%2e7)
	}
	return object.Query{Operation: object.ListObjectsV2, Key: object.Key{Bucket: "b"}, List: object.List{Token: fmt.Sprint(n)}}, text
}

func TestADefaultNodeKeepsTheListsOf60000Names(t *testing.T) {
	const memory, pages = 16 << 20, 60
	s, state, now := newDocuments(memory, metrics.NewSet()), purge.NewState(), time.Now()
	fetch := func(n int, at time.Time) {
		q, text := randomPage(n)
		d, err := s.add("b", &object.Document{Text: text, Validated: at}, state.PurgeIndex(), 0)
		testkit.Must(t, err)
		s.compress(q, d, time.Hour)
		s.cache(q, d)
		d.release()
	}
	for n := range pages {
		fetch(n, now)
	}
	for n := range pages {
		q, want := randomPage(n)
		p, ok := s.findCompressed(q, state)
		if !ok {
			t.Fatalf("page %d is missing", n)
		}
		d := s.decompress(t.Context(), q, p)
		if d == nil || !bytes.Equal(d.Text, want) {
			t.Fatalf("page %d differs", n)
		}
		d.release()
		if held := s.budget.Held(); held > memory/2 {
			t.Fatalf("cached lists hold %d bytes, want at most %d", held, memory/2)
		}
	}
	state.Apply(1, &purge.Order{Scopes: []purge.Scope{{Kind: purge.Object, Bucket: "b", Name: "data/new"}}})
	first, _ := randomPage(0)
	if _, ok := s.findCompressed(first, state); ok || s.compressed.bytes > 0 {
		t.Error("a compressed page has outlived a write")
	}
	fetch(1, now)
	fetch(0, now.Add(2*time.Hour))
	if got := s.compressed.pages.Len(); got != 1 {
		t.Errorf("after their lifetime, %d pages are kept, want only the new one", got)
	}
}
