package ratio

import (
	"strings"
	"testing"
)

// replay reads an object for each letter, all of the same size. It returns h for each hit and m for each miss.
func replay(p policy, letters string, size int64) string {
	var b strings.Builder
	for _, letter := range letters {
		if p.read(int(letter), size) {
			b.WriteByte('h')
		} else {
			b.WriteByte('m')
		}
	}
	return b.String()
}

// The expected results were worked out by hand.
func TestPolicies(t *testing.T) {
	for _, test := range []struct {
		name     string
		policy   policy
		size     int64
		reads    string
		expected string
	}{
		// d evicts b, since a was read again; b evicts c.
		{"LRU", newLRU(3), 1, "abcadbac", "mmmhmmhm"},
		// 7 bytes have room for three objects of 2 bytes.
		{"LRU by bytes", newLRU(7), 2, "abcadbac", "mmmhmmhm"},
		{"LRU keeps nothing larger than itself", newLRU(3), 4, "aa", "mm"},
		// d: the hand passes a and evicts b. b: it evicts c. c: it evicts d, so that a and b are left.
		{"SIEVE", newSieve(3), 1, "abcadbacabd", "mmmhmmhmhhm"},
		// k: a moves to the main queue, because it was read twice more, and b is evicted. Then b and c are
		// ghosts and enter the main queue. So a, b and c survive ten new objects.
		{"S3-FIFO", newS3FIFO(10), 1, "aaabcdefghijk" + "bc" + "lmnopqrstu" + "abc", "mhhmmmmmmmmmm" + "mm" + "mmmmmmmmmm" + "hhh"},
		// b was read only once more, which is not enough for the main queue.
		{"S3-FIFO once", newS3FIFO(10), 1, "bbacdefghijkb", "mhmmmmmmmmmmm"},
		// The main cache has room for three objects. d displaces b only when it has been read more often. b
		// displaces c in the same way. c has not been read more often than d.
		{"W-TinyLFU", newTinyLFU(100), 33, "aabcddbcdba", "mhmmmmmmhhh"},
	} {
		if got := replay(test.policy, test.reads, test.size); got != test.expected {
			t.Errorf("%s: %s: %s, expected %s", test.name, test.reads, got, test.expected)
		}
	}
}

func TestTinyLFUHalvesItsCounts(t *testing.T) {
	p := newTinyLFU(1000)
	replay(p, strings.Repeat("a", 98)+"b", 1)
	if a, b := p.counts['a'], p.counts['b']; a != 15 || b != 1 {
		t.Errorf("%d and %d after 99 requests", a, b)
	}
	replay(p, "a", 1)
	if a, b := p.counts['a'], p.counts['b']; a != 7 || b != 0 {
		t.Errorf("%d and %d after 100 requests", a, b)
	}
}
