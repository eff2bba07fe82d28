package status

import "testing"

func TestSafeExpect(t *testing.T) {
	for mayVote, want := range map[int]int{0: 1, 1: 1, 2: 2, 3: 2, 4: 3, 5: 3, 6: 4, 7: 5, 48: 46} {
		if got := safeExpect(mayVote); got != want {
			t.Errorf("with %d nodes that may vote: got %d, want %d", mayVote, got, want)
		}
	}
}
