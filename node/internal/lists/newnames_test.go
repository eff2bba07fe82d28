package lists

import (
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/host"
	"rookery/node/internal/validity"
)

// Each letter of a page is a name. "<" stands for earlier pages, and ">" for later ones. "+c" is a write of c.
func TestNamesThatAppearWithoutAPurge(t *testing.T) {
	for _, c := range []struct{ steps, want string }{
		{"bd abcde", "ace"},
		{" a", "a"},
		{"bd +c bcd", ""},
		{"bcd bd", ""},
		{"bd> abcde>", "ac"},
		{"<bd <abcde", "ce"},
		{"bdf> <hk bcd> <efh> <ik", "cei"},
		{"db> bcd>", ""},
		{"d> dbc", ""},
		{"db dcb", "c"},
		{"bd bcd bcd", "c"},
	} {
		got, state := "", purge.NewState()
		l := New(host.Host{Now: time.Now, Metrics: metrics.NewSet()}, Options{
			Validity: &validity.Rules{Purges: state}, Changed: func(key object.Key, _ object.Version) { got += key.Name },
		})
		for step := range strings.SplitSeq(c.steps, " ") {
			if name, isWrite := strings.CutPrefix(step, "+"); isWrite {
				state.Apply(1, &purge.Order{Scopes: []purge.Scope{{Kind: purge.Object, Bucket: "b", Name: name}}})
				continue
			}
			q := &object.Query{Operation: object.ListObjectsV2, Key: object.Key{Bucket: "b"}, List: object.List{MaxKeys: -1}}
			d := &document{Document: new(object.Document), purgeIndex: state.PurgeIndex()}
			if strings.HasPrefix(step, "<") {
				q.List.Token = step
			}
			if !strings.HasSuffix(step, ">") {
				d.Text = lastPage
			}
			for _, name := range strings.Trim(step, "<>") {
				d.Entries = append(d.Entries, object.ListEntry{Name: string(name)})
			}
			l.reportNewNames(q, d, &object.Listing{Bucket: "b", Sent: time.Now(), Entries: d.Entries})
		}
		if got != c.want {
			t.Errorf("%q: the names %q were reported, want %q", c.steps, got, c.want)
		}
	}
}
