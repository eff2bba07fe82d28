package compress

import (
	"errors"
	"fmt"
	"io"
	"math/bits"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"rookery/internal/derive/worker"
)

// maxWindowBits gives a window of 4 MiB. Browsers refuse zstd with more than 8 MiB (RFC 9659).
const maxWindowBits = 22

// encoders has the constructor of each encoding. The levels are above the usual ones for compression
// on the fly, because a result is stored; they still do several megabytes a second.
var encoders = map[string]func(to io.Writer, windowBits int) (io.WriteCloser, error){
	"gzip": func(to io.Writer, _ int) (io.WriteCloser, error) { return gzip.NewWriterLevel(to, 8) },
	"br": func(to io.Writer, windowBits int) (io.WriteCloser, error) {
		return brotli.NewWriterOptions(to, brotli.WriterOptions{Quality: 6, LGWin: windowBits}), nil
	},
	"zstd": func(to io.Writer, windowBits int) (io.WriteCloser, error) {
		return zstd.NewWriter(to, zstd.WithEncoderLevel(zstd.SpeedBetterCompression),
			zstd.WithWindowSize(1<<windowBits), zstd.WithEncoderConcurrency(1))
	},
}

// memoryFor returns the bytes that Process needs for a source: input, output, and the encoder's
// tables and window.
func memoryFor(size int64) int64 { return 2*size + 8<<20 + 12*min(size, 1<<maxWindowBits) }

// Process is the worker.Handler of Kind. params is the encoding. The result is Unchanged unless it
// saves a twentieth of the input.
func Process(params []byte, inputs [][]byte) (worker.Output, error) {
	encoding := string(params)
	newEncoder := encoders[encoding]
	if newEncoder == nil || len(inputs) != 1 {
		return worker.Output{}, fmt.Errorf("cannot compress %d inputs as %q", len(inputs), encoding)
	}
	source := inputs[0]
	out := make(boundedBuffer, 0, len(source)-len(source)/20)
	encoder, err := newEncoder(&out, min(max(bits.Len(uint(len(source))), 16), maxWindowBits))
	if err != nil {
		return worker.Output{}, err
	}
	if _, err = encoder.Write(source); err == nil {
		err = encoder.Close()
	}
	if errors.Is(err, errNoGain) {
		return worker.Output{Unchanged: true}, nil
	}
	return worker.Output{Body: out, ContentEncoding: encoding}, err
}

var errNoGain = errors.New("compression saves too little")

// boundedBuffer fails instead of filling its capacity.
type boundedBuffer []byte

func (b *boundedBuffer) Write(p []byte) (int, error) {
	if len(*b)+len(p) >= cap(*b) {
		return 0, errNoGain
	}
	*b = append(*b, p...)
	return len(p), nil
}
