package estimate

import (
	"bufio"
	"fmt"
	"math"
	"math/rand/v2"
	"time"
)

// load is 45 days of requests. The objects' popularity follows Zipf's law with the exponent 0.8. Its hours come in
// random order, and so do the requests of each hour.
type load struct{ lines, objects int }

type request struct {
	time               time.Time
	id                 uint64
	method, key        string
	status             int
	size, offset, sent int64
}

func (l load) write(to *bufio.Writer, f format) error {
	rng, start := rand.New(rand.NewPCG(1, 2)), time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC)
	hours := rng.Perm(45 * 24)
	fmt.Fprint(to, f.header)
	for n := range l.lines {
		r := l.request(rng)
		hour := time.Duration(hours[n*len(hours)/l.lines]) * time.Hour
		r.time = start.Add(hour + time.Duration(rng.Int64N(int64(time.Hour))))
		f.line(to, &r)
	}
	return to.Flush()
}

// request returns a request without a time. One object in 50 is a video, which is read in ranges of 1 MiB.
func (l load) request(rng *rand.Rand) request {
	object := int64(math.Pow(rng.Float64(), 5) * float64(l.objects))
	r := request{id: rng.Uint64(), method: "GET", status: 200, size: 1000 << (object % 9)}
	r.key, r.sent = fmt.Sprintf("images-%d/%d/%08x.jpg", object%7, object%1000, object), r.size
	switch kind := rng.IntN(100); {
	case object%50 == 49:
		r.key, r.status = fmt.Sprintf("video/%08x.mp4", object), 206
		r.size, r.offset, r.sent = 20<<20, rng.Int64N(20)<<20, 1<<20
	case object%50 == 48:
		r.status, r.size, r.sent = 404, 0, 250
	case kind < 5:
		r.method, r.sent = "HEAD", 0
	case kind < 10:
		r.status, r.sent = 304, 0
	}
	return r
}

// format writes lines of the usual length.
type format struct {
	header string
	line   func(to *bufio.Writer, r *request)
}

const agent = "aws-sdk-go-v2/1.47.7_ua/2.1_os/linux_lang/go#1.26.4_md/GOOS#linux_md/GOARCH#amd64_api/s3#1.114.8"

var formats = map[string]format{
	"s3": {line: func(to *bufio.Writer, r *request) {
		const owner = "79a59df900b949e55d96a1e698fbacedfd6e09d98eacf8f8d5218e7cd47ef2be"
		fmt.Fprintf(to, owner+" products [%s] 192.0.2.3 arn:aws:iam::123456789012:user/reader "+
			"%016X REST.%s.OBJECT %s \"%[3]s /%[4]s HTTP/1.1\" %d - %d %d 17 12 \"-\" \""+
			agent+"\" - %016[2]x/Yf5kZDmeBUP35sFoKa3sLLeMC78iwEIWxs99CRUrbS4n11234= "+
			"SigV4 ECDHE-RSA-AES128-GCM-SHA256 AuthHeader products.s3.us-east-1.amazonaws.com TLSv1.2 - -\n",
			r.time.Format("02/Jan/2006:15:04:05 -0700"), r.id, r.method, r.key, r.status, r.sent, r.size)
	}},
	"cloudfront": {
		header: "#Version: 1.0\n#Fields: date time x-edge-location sc-bytes c-ip cs-method " +
			"cs(Host) cs-uri-stem sc-status cs(Referer) cs(User-Agent) cs-uri-query " +
			"cs(Cookie) x-edge-result-type x-edge-request-id x-host-header cs-protocol cs-bytes " +
			"time-taken x-forwarded-for ssl-protocol ssl-cipher " +
			"x-edge-response-result-type cs-protocol-version fle-status fle-encrypted-fields " +
			"c-port time-to-first-byte x-edge-detailed-result-type " +
			"sc-content-type sc-content-len sc-range-start sc-range-end\n",
		line: func(to *bufio.Writer, r *request) {
			length, span := r.size, "-\t-"
			if r.status == 206 {
				length, span = r.sent, fmt.Sprintf("%d\t%d", r.offset, r.offset+r.sent-1)
			}
			fmt.Fprintf(to, "%s\tFRA56-P1\t%d\t192.0.2.3\t%s\td111111abcdef8.cloudfront.net\t/%s\t"+
				"%d\t-\t"+agent+"\t-\t-\tMiss\t%016xCt7MVHA8Flxtt_ncRESDd9POQpVWSM64w==\t"+
				"cdn.example.com\thttps\t123\t0.038\t-\tTLSv1.3\tTLS_AES_128_GCM_SHA256\t"+
				"Miss\tHTTP/2.0\t-\t-\t61052\t0.030\tMiss\timage/jpeg\t%d\t%s\n",
				r.time.Format("2006-01-02\t15:04:05"), r.sent+400, r.method, r.key, r.status, r.id, length, span)
		},
	},
	"text": ofRookery(`time=%s level=INFO msg=request node=rook-0 request_id=%016X method=%s bucket=products ` +
		`key=%s version="" status=%d bytes=%d range="%s" size=%d ` +
		`source=disk outcome=HIT owner_source=none duration_ms=0.131 ttfb_ms=0.044 ` +
		`remote=192.0.2.3:41234 user_agent=` + agent + "\n"),
	"json": ofRookery(`{"time":"%s","level":"INFO","msg":"request","node":"rook-0","request_id":"%016X",` +
		`"method":"%s","bucket":"products","key":"%s","version":"",` +
		`"status":%d,"bytes":%d,"range":"%s","size":%d,"source":"disk","outcome":"HIT",` +
		`"owner_source":"none","duration_ms":0.131,"ttfb_ms":0.044,` +
		`"remote":"192.0.2.3:41234","user_agent":"` + agent + "\"}\n"),
}

func ofRookery(line string) format {
	return format{line: func(to *bufio.Writer, r *request) {
		span := ""
		if r.status == 206 {
			span = fmt.Sprintf("bytes=%d-%d", r.offset, r.offset+r.sent-1)
		}
		fmt.Fprintf(to, line, r.time.Format(time.RFC3339Nano), r.id, r.method, r.key, r.status, r.sent, span, r.size)
	}}
}
