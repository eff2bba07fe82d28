package eviction

import "testing"

func TestAYoungSegmentIsJudgedByItsRateOfReads(t *testing.T) {
	const fill, segmentChunks = 3200, 100
	for _, c := range []struct {
		age, read int64
		want      bool
	}{
		{age: 50, read: 0, want: false},
		{age: 300, read: 0, want: true},
		{age: 300, read: 5, want: false},
		{age: fill / 2, read: 5, want: true},
		{age: fill / 2, read: 20, want: false},
		{age: fill, read: 20, want: true},
		{age: 2 * fill, read: 30, want: false},
	} {
		p := New(fill, 1<<20)
		p.Miss(Chunk{Bytes: 1, Weight: 1}, ByReader, 1)
		var s Segment
		s.Begin(segmentChunks, 1, false)
		s.Read(c.read, 1+c.age)
		if got := p.IsUnread(&s, 1+c.age); got != c.want {
			t.Errorf("with %d %% read after %d requests: IsUnread is %v, want %v", c.read, c.age, got, c.want)
		}
	}
}
