package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestComplaintsAreSentIfTheyFit(t *testing.T) {
	said := Complaints{Buckets: NameSetOf("images", "logs"), Nodes: NameSetOf("rookery-2"), Offered: NameSetOf("videos")}
	older := said
	said.Delayed, said.Delay, said.Prompt = NameSetOf("models"), 2*time.Second, NameSetOf("tables")
	for length := range memberlist.MetaMaxSize {
		m := meta{zone: strings.Repeat("z", length), weight: 1}
		room := memberlist.MetaMaxSize - len(m.encode())
		if room < 0 {
			break
		}
		m.complaints = said
		want := said
		if room < complaintsBytes {
			want = Complaints{}
		} else if room < complaintsBytes+delaysBytes {
			want = older
		}
		if got, err := decodeMeta(m.encode()); err != nil || got.complaints != want {
			t.Fatalf("with room for %d bytes: got %v and error %v, want %v", room, got.complaints, err, want)
		}
	}
	for name, want := range map[string]bool{"images": true, "logs": true, "videos": false, "": false} {
		if got := said.Buckets.Has(name); got != want {
			t.Errorf("Has(%q): got %v, want %v", name, got, want)
		}
	}
}
