package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/readers"
)

// form is the form of a Range header.
type form int

const (
	whole  form = iota
	closed      // the bytes [from, to)
	open        // the bytes from from on
	suffix      // the last to bytes
)

// read is what a client will do in one GET or HEAD.
type read struct {
	file     *file
	method   string
	form     form
	from, to int64
	mayFail  bool // with a 5xx, even without random faults

	pauseAt, leaveAt int64         // the bytes after which the client pauses and leaves; 0 for never
	pause            time.Duration // how long it pauses
	rate             int64         // the bytes that it reads in a second; 0 for no limit
	leaveAfter       time.Duration // when it leaves, with or without a response; 0 for never
}

var (
	errLeft    = errors.New("the client has left")
	errTooSlow = errors.New("the node is too slow")
)

func newRead(r *rand.Rand, f *file) read {
	x := read{file: f, method: http.MethodGet, form: pick(r, whole, closed, closed, closed, closed, open, suffix)}
	length := 1 + r.Int64N(pick[int64](r, kib, 200*kib, 3*mib))
	x.from = min(max(0, pick(r, f.spots...)-r.Int64N(pick(r, length, 2*mib))), f.size-1)
	x.to = x.from + length
	if x.form == suffix {
		x.to = length
	}
	switch r.IntN(12) {
	case 0:
		x.method, x.form = http.MethodHead, whole
	case 1, 2:
		x.pauseAt, x.pause = 1+r.Int64N(length), upTo(r, pick(r, time.Second, time.Second, 8*time.Second, 50*time.Second))
	case 3:
		x.leaveAt = 1 + r.Int64N(length)
	case 4:
		x.leaveAfter = 1 + upTo(r, 100*time.Millisecond)
	}
	if from, to := x.interval(f.size); to-from > 10*mib && x.leaveAt == 0 && r.IntN(40) > 0 { // long bodies cost time
		x.leaveAt = 1 + r.Int64N(4*mib)
	}
	return x
}

// interval returns the bytes that the read wants of a version.
func (x read) interval(size int64) (from, to int64) {
	switch x.form {
	case closed:
		return x.from, min(x.to, size)
	case open:
		return x.from, size
	case suffix:
		return max(0, size-x.to), size
	}
	return 0, size
}

func (x read) rangeField() string {
	return [...]string{
		closed: fmt.Sprintf("bytes=%d-%d", x.from, x.to-1), open: fmt.Sprintf("bytes=%d-", x.from),
		suffix: fmt.Sprint("bytes=-", x.to),
	}[x.form]
}

// transfer is a read under way. It is the writer of the response's body.
type transfer struct {
	read
	*process
	ctx      context.Context
	watchdog *time.Timer // ends ctx if the node lets the client wait for too long
	use      *use
	// lostBefore is the result of lostRecords when the read began.
	lostBefore uint64
	client     readers.Kind

	version  version
	first    int64 // the offset of the body in the object
	received int64
	wrong    error // about the first wrong header or byte
}

func (x *transfer) String() string {
	text := fmt.Sprintf("%s %s %s at %s", x.method, x.file.key.Name, x.rangeField(), x.Name)
	if x.client != readers.Anonymous {
		return fmt.Sprint(text, " ", x.client)
	}
	return text
}

// patience returns how long a client may have to wait for the headers, or for the next bytes.
func (w *world) patience() time.Duration {
	if w.plan.weather < badS3 {
		return 2 * time.Second // less than any timeout that could hide a lost wake-up
	}
	return 2 * time.Minute
}

// read sends a read to a node, which may be nil, and checks the response.
func (w *world) read(p *process, plan read) {
	if !p.enter() {
		return
	}
	defer p.working.Done()
	ctx, cancel := context.WithCancelCause(p.life)
	defer cancel(nil)
	x := &transfer{read: plan, process: p, ctx: ctx, use: plan.file.beginUse(), lostBefore: w.lostRecords()}
	defer x.use.end()
	if w.plan.isConfirmed() {
		x.client = readers.Nth(int(w.reads.Add(1)))
	}
	x.watchdog = time.AfterFunc(w.patience(), func() {
		w.fail(x.file, "%v has waited %v after %d bytes, want progress or an error", x, w.patience(), x.received)
		cancel(errTooSlow)
	})
	defer x.watchdog.Stop()
	if x.leaveAfter > 0 {
		defer time.AfterFunc(x.leaveAfter, func() { cancel(errLeft) }).Stop()
	}
	w.log.add(x.file.key.Name, "%v begins", x)
	outcome := x.exchange()
	w.log.add(x.file.key.Name, "%v ends after %d bytes: %s", x, x.received, outcome)
	w.log.count("read: " + outcome)
}

// exchange sends the request, receives the response, and returns the outcome.
func (x *transfer) exchange() (outcome string) {
	w, request := x.world, httptest.NewRequest(x.method, x.file.path(), nil)
	if x.form != whole {
		request.Header.Set("Range", x.rangeField())
	}
	x.client.Authorize(request, signer)
	get := history.Get{
		Key: x.file.key, Node: x.Name, Route: []string{x.Name}, Invoked: w.record.Now(),
		IsConfirmed: w.plan.isConfirmed(),
	}
	answer, header := x.serve(x.ctx, request)
	x.watchdog.Reset(w.patience())
	if answer.Status >= http.StatusMultipleChoices {
		var text strings.Builder
		_ = answer.Send(x.ctx, &text)
		if answer.Status == http.StatusNotFound && w.plan.isConfirmed() { // only these schedules delete objects
			x.record(get)
			return "status 404"
		}
		return x.checkRefusal(answer.Status, text.String())
	}
	length := x.checkHeader(answer.Status, header)
	w.log.add(x.file.key.Name, "%v gets version %d, %s", x, x.version.number, header.Get("X-Cache"))
	if x.wrong == nil {
		x.record(get)
	}
	x.checkAge(header.Get("X-Cache"))
	err := answer.Send(x.ctx, x)
	x.noteDelivery(header.Get("X-Cache"))
	switch {
	case x.wrong != nil:
		w.fail(x.file, "%v: %v", x, x.wrong)
	case x.life.Err() != nil:
		return "its node has ended"
	case x.ctx.Err() != nil || errors.Is(err, errLeft):
		return "the client has left"
	case err != nil:
		return x.checkCut(err)
	case x.received != length:
		w.fail(x.file, "%v ended without an error after %d bytes, want %d", x, x.received, length)
	}
	return x.method + " " + header.Get("X-Cache")
}

// record adds the response to the history, unless its node ends first.
func (x *transfer) record(get history.Get) {
	if x.Gate.Pass(x.life) == nil {
		get.Version, get.Completed, get.Via = x.version.number, x.world.record.Now(), time.Now().Format(time.RFC3339Nano)
		x.world.record.Get(get)
	}
}

// checkHeader finds the response's version, and returns the length that the body must have.
func (x *transfer) checkHeader(status int, header http.Header) (length int64) {
	var isKnown bool
	if x.version, _, isKnown = x.file.find(header.Get("ETag")); !isKnown {
		x.wrong = fmt.Errorf("got the ETag %s, want that of a version", header.Get("ETag"))
		return 0
	}
	from, to := x.interval(x.version.Size)
	got := [3]string{strconv.Itoa(status), header.Get("Content-Length"), header.Get("Content-Range")}
	want := [3]string{"200", strconv.FormatInt(to-from, 10), ""}
	if x.form != whole {
		want[0], want[2] = "206", fmt.Sprintf("bytes %d-%d/%d", from, to-1, x.version.Size)
	}
	if got != want {
		x.wrong = fmt.Errorf("got the status, length and range %q, want %q", got, want)
	}
	if x.first = from; x.method == http.MethodHead {
		return 0
	}
	return to - from
}

// Write checks the next bytes of the body. Then the client may pause or leave.
func (x *transfer) Write(p []byte) (int, error) {
	if x.rate > 0 {
		_ = pause.For(x.ctx, time.Duration(int64(len(p))*int64(time.Second)/x.rate))
	}
	if x.wrong == nil {
		x.wrong = x.version.Check(p, x.first+x.received)
	}
	x.watchdog.Stop()
	defer x.watchdog.Reset(x.world.patience())
	before := x.received
	x.received += int64(len(p))
	if before < x.pauseAt && x.pauseAt <= x.received {
		x.world.log.count("client: pause")
		x.world.log.add(x.file.key.Name, "%v pauses for %v after %d bytes", x, x.pause, x.received)
		_ = pause.For(x.ctx, x.pause)
	}
	if 0 < x.leaveAt && x.leaveAt <= x.received {
		return 0, errLeft
	}
	return len(p), errors.Join(x.wrong, x.Gate.Pass(x.ctx))
}
