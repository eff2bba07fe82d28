package causes

import (
	"testing"
	"time"

	"rookery/internal/object"
)

type noPurges struct{}

func (noPurges) PurgeIndex() object.PurgeIndex                         { return object.PurgeIndex{} }
func (noPurges) UntouchedUnder(string, string, object.PurgeIndex) bool { return true }
func (noPurges) IsPurgedSince(object.Key, object.PurgeIndex) bool      { return false }
func (noPurges) WasPurged(object.Key) bool                             { return false }

// newExplainer returns an Explainer whose clock stands still.
func newExplainer() *Explainer {
	return New(Options{
		Purges: noPurges{}, HasWrites: func(string) bool { return false },
		ListBytes: func() int64 { return 1 << 30 },
		Now:       func() time.Time { return time.Unix(1e9, 0) },
	})
}

func TestAnHourWouldSaveListsThatRepeatWithinIt(t *testing.T) {
	for after, want := range map[time.Duration]float64{0: 1, 15 * time.Minute: 0.75, time.Hour: 0} {
		e := newExplainer()
		list := &object.Reply{Query: &object.Query{Key: object.Key{Bucket: "b"}}, Document: &object.Document{}}
		e.Explain(list)
		e.o.Now = func() time.Time { return time.Unix(1e9, 0).Add(after) }
		if cause, got := e.Explain(list); cause != object.CauseRepeatedList || got != want {
			t.Errorf("after %v: cause %v is %v avoidable, want a repeated list and %v", after, cause, got, want)
		}
	}
}

func TestListRepeatsOnlyTheLastPageOfTheSameRequest(t *testing.T) {
	const (
		a, b   = "<Contents><Key>a</Key></Contents>", "<Contents><Key>b</Key></Contents>"
		folder = "<CommonPrefixes><Prefix>f/</Prefix></CommonPrefixes>"
	)
	type list = object.List
	for name, steps := range map[string][]struct {
		list     list
		page     string
		isRepeat bool
	}{
		"other parameters": {
			{list{}, a, false},
			{list{Prefix: "a"}, a, false},
			{list{Delimiter: "a"}, a, false},
			{list{After: "a"}, a, false},
			{list{MaxKeys: 5}, a, false},
			{list{URLEncoded: true}, a, false},
			{list{FetchOwner: true}, a, false},
			{list{RestoreStatus: true}, a, false},
			{list{}, a, true},
		},
		"changed back": {{list{}, a, false}, {list{}, b, false}, {list{}, a, false}, {list{}, a, true}},
		"a new folder": {{list{}, a, false}, {list{}, a + folder, false}, {list{}, a + folder, true}},
		"further pages": {
			{list{}, a, false},
			{list{Token: "1"}, b, false},
			{list{Token: "2"}, folder, false},
			{list{}, a, true},
			{list{Token: "3"}, b, true},
			{list{Token: "4"}, folder, true},
			{list{Token: "5"}, b + folder, false},
			{list{Token: "6"}, b, false},
		},
	} {
		for _, nodes := range [][]*Explainer{{newExplainer()}, {newExplainer(), newExplainer()}} {
			for i, step := range steps {
				q, d := &object.Query{List: step.list}, &object.Document{Text: []byte(step.page)}
				cause, _ := nodes[i%len(nodes)].Explain(&object.Reply{Query: q, Document: d})
				if got := cause == object.CauseRepeatedList; got != step.isRepeat {
					t.Errorf("%s, %d nodes, list %d: repeated is %t, want %t", name, len(nodes), i, got, step.isRepeat)
				}
				if len(nodes) > 1 {
					nodes[(i+1)%2].Listed(&object.Listing{Page: object.PageIDOf(q, d)})
				}
			}
		}
	}
}
