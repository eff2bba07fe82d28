package s3client

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"
)

func TestUploadsMoveInLargePiecesWhileTheClientIsFast(t *testing.T) {
	body := make([]byte, 3*largePiece+5)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body) // it never fails
	cut := fmt.Errorf("the client's body: %w", io.EOF)
	for name, c := range map[string]struct {
		from    io.Reader
		slots   int
		longest int
		err     error
	}{
		"a fast client":    {from: bytes.NewReader(body), slots: 1, longest: largePiece},
		"a slow client":    {from: iotest.HalfReader(bytes.NewReader(body)), slots: 1, longest: smallPiece / 2},
		"too many uploads": {from: bytes.NewReader(body), longest: smallPiece},
		"a failure":        {io.MultiReader(bytes.NewReader(body), iotest.ErrReader(cut)), 1, largePiece, cut},
	} {
		var got []byte
		var lengths []int
		large := make(largeUploads, c.slots)
		n, err := large.copy(func(p []byte) error {
			got, lengths = append(got, p...), append(lengths, len(p))
			return nil
		}, c.from)
		if !bytes.Equal(got, body) || n != int64(len(body)) || !errors.Is(err, c.err) || len(large) != 0 {
			t.Errorf("%s: got %d bytes, %v and %d slots in use, want the body, %v and none", name, n, err, len(large), c.err)
		}
		if slices.Max(lengths) != c.longest {
			t.Errorf("%s: the longest piece has %d bytes, want %d", name, slices.Max(lengths), c.longest)
		}
	}
}
