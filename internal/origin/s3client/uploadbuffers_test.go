package s3client

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"rookery/internal/lib/sockets"
	"rookery/internal/testkit"
)

func TestUploadsMoveInLargePiecesWhileTheClientIsFast(t *testing.T) {
	body := make([]byte, 3*hugePiece+5)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body) // it never fails
	cut := fmt.Errorf("the client's body: %w", io.EOF)
	for name, c := range map[string]struct {
		from    io.Reader
		slots   [2]int // for large and huge pieces
		longest int
		err     error
	}{
		"a fast client":    {from: bytes.NewReader(body), slots: [2]int{1, 1}, longest: hugePiece},
		"a slow client":    {from: iotest.HalfReader(bytes.NewReader(body)), slots: [2]int{1, 1}, longest: smallPiece / 2},
		"many uploads":     {from: bytes.NewReader(body), slots: [2]int{1, 0}, longest: largePiece},
		"too many uploads": {from: bytes.NewReader(body), longest: smallPiece},
		"a failure":        {io.MultiReader(bytes.NewReader(body), iotest.ErrReader(cut)), [2]int{1, 1}, hugePiece, cut},
	} {
		var got []byte
		var lengths []int
		small := newPieces(c.slots[0], c.slots[1])
		n, err := small.copy(func(p []byte) error {
			got, lengths = append(got, p...), append(lengths, len(p))
			return nil
		}, c.from)
		used := len(small.larger.uploads) + len(small.larger.larger.uploads)
		if !bytes.Equal(got, body) || n != int64(len(body)) || !errors.Is(err, c.err) || used != 0 {
			t.Errorf("%s: got %d bytes, %v and %d slots in use, want the body, %v and none", name, n, err, used, c.err)
		}
		if slices.Max(lengths) != c.longest {
			t.Errorf("%s: the longest piece has %d bytes, want %d", name, slices.Max(lengths), c.longest)
		}
	}
}

func TestAcceptedBytesRestartTheTimeoutWithinOnePiece(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	conn, err := lenient(new(net.Dialer).DialContext)(t.Context(), "tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	var writer sync.WaitGroup
	defer writer.Wait()
	defer conn.Close()
	s3, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer s3.Close()
	// The sockets hold far less than a step, so each step needs further bytes of the one Write.
	const step = 1 << 20
	near := sockets.Find[*lenientConn](conn)
	err = errors.Join(near.NetConn().(*net.TCPConn).SetWriteBuffer(step/8), s3.(*net.TCPConn).SetReadBuffer(step/8))
	if err != nil {
		t.Fatal(err)
	}
	timer := time.NewTimer(time.Hour)
	a := &attempt{silence: &silence{limit: time.Hour, timer: timer}}
	a.state.Store(attemptReading)
	near.beginUpload(a)
	writer.Go(func() { _, _ = conn.Write(make([]byte, 8*step)) }) // it fails when the test closes the connection
	for n := range 3 {
		timer.Stop()
		_, err := io.CopyN(io.Discard, s3, 2*step)
		testkit.Must(t, err)
		// The writer may report its progress only when the socket is full again.
		testkit.Until(t, fmt.Sprint("step ", n, " restarts the timeout"), timer.Stop)
	}
}
