package worker

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"rookery/internal/lib/wire"
	"rookery/internal/object"
)

// A frame is a length of four bytes, little-endian, and that many bytes. The worker begins with
// a hello. Then, for each job, the node sends a request and the inputs, and the worker sends a
// reply and the output. Numbers within a frame, including the lengths of texts, are varints.
//
//   - A hello has the greeting, the engine's name, and its version.
//   - A request has the kind, the parameters, the reservation, the memory that may stay after the job, the number of
//     inputs, and their sizes.
//   - The inputs are frames of bytes. An empty frame abandons the job without a reply, so the worker survives a failed
//     read of the source.
//   - A reply has 0, the type, the encoding and the size, and the output follows the frame. Or it has 1 (unchanged); or
//     2, a status, the time before a retry in ms, a code and a message; or 3 (not supported).
const (
	greeting = "rookery worker 1"

	maxRequestBytes = 1 << 20
	maxReplyBytes   = 4 << 10 // and of a hello
	maxMessageBytes = 1 << 10
	maxSize         = 1 << 40 // of an input, an output or a reservation
	pieceBytes      = 64 << 10
)

// errAbandoned is the result of reading inputs that the node has ended early with an empty frame.
var errAbandoned = errors.New("the job was abandoned")

func writeFrame(w io.Writer, payload []byte) error {
	_, err := w.Write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(payload))), payload...))
	return err
}

// readLength reads the length of a frame, which must not exceed limit.
func readLength(r io.Reader, limit int) (int, error) {
	var b [4]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return 0, err
	}
	n := binary.LittleEndian.Uint32(b[:])
	if int64(n) > int64(limit) {
		return 0, fmt.Errorf("%w: a frame of %d bytes", errProtocol, n)
	}
	return int(n), nil
}

// readFrame reads a frame and has decode read all its fields.
func readFrame(r io.Reader, limit int, decode func(*wire.Reader)) error {
	n, err := readLength(r, limit)
	if err != nil {
		return err
	}
	payload := make([]byte, n)
	if _, err := io.ReadFull(r, payload); err != nil {
		return fmt.Errorf("%w: a short frame", errProtocol)
	}
	fields := wire.NewReader(payload)
	if decode(&fields); !fields.Done() {
		return errProtocol
	}
	return nil
}

func writeHello(w io.Writer, e Engine) error {
	return writeFrame(w, wire.AppendText(wire.AppendText(wire.AppendText(nil, greeting), e.Name), e.Version))
}

func readHello(r io.Reader) (e Engine, err error) {
	err = readFrame(r, maxReplyBytes, func(f *wire.Reader) {
		if f.Text() != greeting {
			f.Fail()
		}
		e = Engine{Name: f.Text(), Version: f.Text()}
	})
	return e, err
}

// request describes a job to the worker.
type request struct {
	kind   string
	params []byte
	memory int64 // the worker is killed above this
	keep   int64 // after the job, the worker returns free memory to the system if it has more
	sizes  []int64
}

func (q *request) write(w io.Writer) error {
	b := wire.AppendText(wire.AppendText(nil, q.kind), string(q.params))
	for _, n := range append([]int64{q.memory, q.keep, int64(len(q.sizes))}, q.sizes...) {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return writeFrame(w, b)
}

func readRequest(r io.Reader) (q request, err error) {
	err = readFrame(r, maxRequestBytes, func(f *wire.Reader) {
		q = request{kind: f.Text(), params: f.Bytes(), memory: int64(f.UpTo(maxSize)), keep: int64(f.UpTo(maxSize))}
		left := uint64(q.memory)
		for range f.Count() {
			size := f.UpTo(left)
			left -= size
			q.sizes = append(q.sizes, int64(size))
		}
	})
	return q, err
}

// readInputs reads inputs of the given sizes, each from as many frames as it takes.
func readInputs(r io.Reader, sizes []int64) ([][]byte, error) {
	inputs := make([][]byte, len(sizes))
	for i, size := range sizes {
		inputs[i] = make([]byte, size)
		for rest := inputs[i]; len(rest) > 0; {
			n, err := readLength(r, len(rest))
			if err != nil {
				return nil, err
			}
			if n == 0 {
				return nil, errAbandoned
			}
			if _, err := io.ReadFull(r, rest[:n]); err != nil {
				return nil, err
			}
			rest = rest[n:]
		}
	}
	return inputs, nil
}

// The first byte of a reply.
const (
	replyBody = iota
	replyUnchanged
	replyRefused
	replyUnknownKind
)

// errUnknownKind is the reply to a job for which the worker has no Handler.
var errUnknownKind = fmt.Errorf("%w: the worker does not have this kind of job", object.ErrCannotDerive)

// reply is the result of a job: an output, or the reason why there is none.
type reply struct {
	output  Output
	refusal error // errUnknownKind or an *object.DeriveError
}

func (p *reply) write(w io.Writer) error {
	if e, ok := errors.AsType[*object.DeriveError](p.refusal); ok {
		b := binary.AppendUvarint([]byte{replyRefused}, uint64(e.Status))
		b = binary.AppendUvarint(b, uint64(e.RetryAfter/time.Millisecond))
		b = wire.AppendText(wire.AppendText(b, e.Code), e.Message[:min(len(e.Message), maxMessageBytes)])
		return writeFrame(w, b)
	}
	if p.refusal != nil {
		return writeFrame(w, []byte{replyUnknownKind})
	}
	o := &p.output
	if o.Unchanged {
		return writeFrame(w, []byte{replyUnchanged})
	}
	b := wire.AppendText(wire.AppendText([]byte{replyBody}, o.ContentType), o.ContentEncoding)
	if err := writeFrame(w, binary.AppendUvarint(b, uint64(len(o.Body)))); err != nil {
		return err
	}
	_, err := w.Write(o.Body)
	return err
}

// readReply reads a reply and its output. It does not trust the worker, whose decoders read
// strangers' files. After an error the worker cannot be used again.
func readReply(r io.Reader, maxOutput int64) (p reply, err error) {
	var size int64
	err = readFrame(r, maxReplyBytes, func(f *wire.Reader) {
		switch f.Byte() {
		case replyBody:
			p.output = Output{ContentType: readFieldValue(f), ContentEncoding: readFieldValue(f)}
			size = int64(f.UpTo(maxSize))
		case replyUnchanged:
			p.output.Unchanged = true
		case replyRefused:
			p.refusal = readRefusal(f)
		case replyUnknownKind:
			p.refusal = errUnknownKind
		default:
			f.Fail()
		}
	})
	if err != nil {
		return reply{}, err
	}
	if size > maxOutput {
		return reply{}, outputError(maxOutput)
	}
	p.output.Body = make([]byte, size)
	_, err = io.ReadFull(r, p.output.Body)
	return p, err
}

func readRefusal(f *wire.Reader) error {
	e := &object.DeriveError{
		Status: int(f.UpTo(599)), RetryAfter: time.Duration(f.UpTo(3_600_000)) * time.Millisecond,
		Code: readFieldValue(f), Message: f.Text(),
	}
	if e.Status < 400 {
		f.Fail()
	}
	return e
}

// readFieldValue reads a text that may become the value of an HTTP header.
func readFieldValue(f *wire.Reader) string {
	s := f.Text()
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			f.Fail()
		}
	}
	return s
}
