package logs

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf16"

	"rookery/internal/object"
)

var noon = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

func readAll(t testing.TB, content string) (all []Request, s Summary) {
	t.Helper()
	r := NewReader(func(q *Request) error {
		q.Time = q.Time.UTC()
		all = append(all, *q)
		return nil
	})
	if err := r.Read(t.Context(), "log", strings.NewReader(content)); err != nil {
		t.Fatal(err)
	}
	return all, r.Summary
}

func s3Line(middle string) string {
	return `79a59df9 shop [01/Dec/2026:13:00:00 +0100] 192.0.2.3 - 3E57427F ` + middle +
		` 7 6 "-" "an "odd" agent" - s9lz= SigV4 - AuthHeader shop.s3.amazonaws.com TLSv1.2 - -`
}

// cloudFrontLine has the standard fields.
func cloudFrontLine(bytes, method, path, status, result, end string) string {
	return strings.Join(strings.Fields("2026-12-01 12:00:00 FRA56 "+bytes+
		" 192.0.2.3 "+method+" shop "+path+" "+status+" - curl - - "+result+
		" id cdn.example.com https 12 0.1 - TLSv1.3 - Miss HTTP/2.0 - - 443 0.1 Miss image/png "+end), "\t")
}

const (
	textStart = `time=2026-12-01T12:00:00.000Z level=INFO msg=request node=rook-0 request_id=1 bucket=shop `
	jsonLine  = `{"time":"2026-12-01T12:00:00Z","level":"INFO","msg":"request","method":"GET",` +
		`"bucket":"shop","key":"a","status":200,"bytes":5,"size":5}`
)

var firstTen = object.Range{Kind: object.FromTo, Last: 9}

// lines have the bucket shop and the time noon.
var lines = map[string]Request{
	s3Line(`REST.GET.OBJECT a/b%2520c%253D "GET /a/b%20c%3D HTTP/1.1" 200 - 100 100`): {
		Format: S3, Kind: Get, Key: "a/b c=", Sent: 100, Size: 100,
	},
	s3Line(`REST.GET.OBJECT a "GET /a?versionId=v1&x=" y HTTP/1.1" 206 - 10 100`): {
		Format: S3, Kind: Get, Key: "a", Version: "v1", Sent: 10, Size: 100, Partial: true,
	},
	s3Line(`WEBSITE.GET.OBJECT a "GET /a HTTP/1.1" 304 - - 100`): {
		Format: S3, Kind: Check, Key: "a", Size: 100,
	},
	s3Line(`REST.HEAD.OBJECT a "HEAD /a HTTP/1.1" 200 - - 100`): {Format: S3, Kind: Head, Key: "a", Size: 100},
	s3Line(`REST.HEAD.OBJECT a "HEAD /a HTTP/1.1" 404 NoSuchKey 280 -`): {
		Format: S3, Kind: NotFound, Key: "a", Sent: 280, Size: Unknown,
	},
	s3Line(`REST.GET.OBJECT a "GET /a HTTP/1.1" 503 SlowDown - -`): {
		Format: S3, Kind: Other, Key: "a", Size: Unknown,
	},
	s3Line(`REST.GET.BUCKET - "GET /?list-type=2&prefix=a HTTP/1.1" 200 - 900 -`): {
		Format: S3, Kind: List, Version: "list-type=2&prefix=a", Sent: 900, Size: Unknown,
	},
	s3Line(`REST.GET.OBJECT_TAGGING a "GET /a?tagging HTTP/1.1" 200 - 90 -`): {
		Format: S3, Kind: Metadata, Key: "a", Sent: 90, Size: Unknown,
	},
	s3Line(`REST.PUT.OBJECT a "PUT /a HTTP/1.1" 200 - - 100`): {
		Format: S3, Kind: Write, Key: "a", Size: 100,
	},
	s3Line(`REST.PUT.OBJECT a "PUT /a HTTP/1.1" 403 AccessDenied - -`): {
		Format: S3, Kind: Other, Key: "a", Size: Unknown,
	},
	s3Line(`BATCH.DELETE.OBJECT a - 204 - - -`): {
		Format: S3, Kind: Write, Key: "a", Size: Unknown,
	},
	s3Line(`S3.TRANSITION.OBJECT a "-" - - - 100`): {
		Format: S3, Kind: Other, Key: "a", Size: 100,
	},
	cloudFrontLine("500", "GET", "/a%2520b",
		"200", "Hit", "100 - -"): {Format: CloudFront, Kind: Get, Key: "a b", Sent: 100, Size: 100, EdgeHit: true},
	cloudFrontLine("500", "GET", "/a", "200", "RefreshHit",
		"- - -"): {Format: CloudFront, Kind: Get, Key: "a", Sent: 500, Size: Unknown},
	cloudFrontLine("410", "GET", "/a", "206", "Miss", "10 0 9"): {
		Format: CloudFront, Kind: Get, Key: "a", Sent: 10, Size: Unknown, Partial: true, Range: firstTen,
	},
	cloudFrontLine("400", "HEAD", "/a", "200", "Miss",
		"100 - -"): {Format: CloudFront, Kind: Head, Key: "a", Size: 100},
	cloudFrontLine("0", "GET", "/a", "000", "Error",
		"- - -"): {Format: CloudFront, Kind: Other, Key: "a", Size: Unknown},
	textStart + `method=GET key=a status=206 bytes=10 range="bytes=0-9" size=100 source=hot`: {
		Format: Rookery, Kind: Get, Key: "a", Sent: 10, Size: 100, Partial: true, Range: firstTen,
	},
	textStart + `method=GET key=a status=200 bytes=10 source=hot`: {
		Format: Rookery, Kind: Get, Key: "a", Sent: 10, Size: 10,
	},
	textStart + `method=GET key=a status=200 bytes=10 source=hot error=client`: {
		Format: Rookery, Kind: Get, Key: "a", Sent: 10, Size: Unknown,
	},
	textStart + `method=GET key=a status=200 bytes=10 document=metadata source=origin`: {
		Format: Rookery, Kind: Metadata, Key: "a", Sent: 10, Size: Unknown,
	},
	textStart + `method=GET key="" status=200 bytes=10 document=list source=origin`: {
		Format: Rookery, Kind: List, Version: "10", Sent: 10, Size: Unknown,
	},
	textStart + `method=GET key="" status=200 bytes=2 path=/health`: {
		Format: Rookery, Kind: Other, Sent: 2, Size: Unknown,
	},
	textStart + `method=DELETE key=a status=204 bytes=0`: {
		Format: Rookery, Kind: Write, Key: "a", Size: Unknown,
	},

	"#Fields: sc-status cs-uri-stem time date new cs(Host) cs-method sc-bytes\n206\t/a\t12:00:00\t2026-12-01\tx\tshop\tGET\t7": {
		Format: CloudFront, Kind: Get, Key: "a", Sent: 7, Size: Unknown, Partial: true,
	},
	"date\ttime\tcs(Host)\tcs-method\tcs-uri-stem\tsc-status\tsc-bytes\n2026-12-01\t12:00:00\tshop\tGET\t/a\t404\t7": {
		Format: CloudFront, Kind: NotFound, Key: "a", Size: Unknown,
	},
	`{"date":"2026-12-01","time":"12:00:00","cs(Host)":"shop","cs-method":"GET","cs-uri-stem":"/a","sc-status":"304","sc-bytes":"7"}`: {
		Format: CloudFront, Kind: Check, Key: "a", Size: Unknown,
	},
}

func TestLines(t *testing.T) {
	for line, want := range lines {
		want.Bucket, want.Time = "shop", noon
		if got, s := readAll(t, line); len(got) != 1 || got[0] != want || s.Unreadable != 0 {
			t.Errorf("%s\n got %+v, %+v\nwant %+v", line, got, s.Problems, want)
		}
	}
}

func TestLinesAsCollectorsKeepThem(t *testing.T) {
	text := textStart + "method=GET key=a status=200 bytes=5"
	want, _ := readAll(t, jsonLine)
	for _, line := range []string{
		"[pod/rookery-0/rookery] " + jsonLine,
		"2026-12-01T12:00:00.1Z " + text,
		"rookery-1  | " + text,
		"Dec 01 12:00:00 host rookery[7]: " + jsonLine,
		`{"log":"` + strings.ReplaceAll(jsonLine, `"`, `\"`) + `\n","stream":"stderr","time":"2026-12-02T00:00:00Z"}`,
		`{ "pod": {"key": ["}"]}, ` + strings.ReplaceAll(jsonLine[1:], `":`, `": `),
	} {
		if got, s := readAll(t, line); !reflect.DeepEqual(got, want) {
			t.Errorf("%s\n got %+v, %+v", line, got, s.Problems)
		}
	}
}

func TestEmptyLinesInACollectorsRecordsAreNoRequests(t *testing.T) {
	for _, record := range []string{
		`{"log":"\n","stream":"stderr"}`, `{"log":" \t\r\n"}`, `{"log":"\u00a0"}`, `{"log":"{\"log\":\" \"}"}`, `pod {"log":"\n"}`,
	} {
		if got, s := readAll(t, record+"\n"+jsonLine); len(got) != 1 || s.OtherLines != 1 || s.Unreadable != 0 {
			t.Errorf("%s: %d requests, %+v", record, len(got), s)
		}
	}
}

// A client chooses the names and its user agent, and must not be able to forge other fields with them.
func TestNamesStayNames(t *testing.T) {
	for _, key := range []string{
		`a" status=404 b="`, `","status":404,"x":"`, "a\tb\nc\r\x00", `back\slash`, `a b\`, "ä\u2028😀", "%20", "time=x", " [",
	} {
		var out bytes.Buffer
		for _, h := range []slog.Handler{slog.NewTextHandler(&out, nil), slog.NewJSONHandler(&out, nil)} {
			line := slog.NewRecord(noon, slog.LevelInfo, "request", 0)
			line.Add("method", "GET", "bucket", "shop", "key", key, "status", 200, "bytes", 5, "user_agent", key)
			h.Handle(t.Context(), line)
		}
		want := Request{Format: Rookery, Time: noon, Kind: Get, Bucket: "shop", Key: key, Sent: 5, Size: 5}
		if got, _ := readAll(t, out.String()); !reflect.DeepEqual(got, []Request{want, want}) {
			t.Errorf("%s: %+v", out.String(), got)
		}
	}
}

func packed(text string) string {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	io.WriteString(w, text)
	w.Close()
	return out.String()
}

func inUTF16(text string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	for line := range lines {
		text := line + "\n" + line + "\n"
		want, _ := readAll(t, text)
		windows := "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")
		for name, saved := range map[string]string{
			"Windows": windows, "no last line end": strings.TrimSpace(text), "blanks": "\n  " + strings.ReplaceAll(text, "\n", " \n\n"),
			"UTF-16LE": inUTF16(windows, binary.LittleEndian), "UTF-16BE with gzip": packed(inUTF16(windows, binary.BigEndian)),
			"mixed line ends": strings.Replace(strings.ReplaceAll(text, "\n", "\r"), "\r", "\n", 1),
			"bare CRs":        strings.ReplaceAll(text, "\n", "\r"), "bare CRs with gzip": packed(strings.ReplaceAll(text, "\n", "\r")),
			"joined": "\ufeff" + line + "\n\ufeff" + line, "joined gzip": packed(line+"\n") + packed(line),
		} {
			if got, s := readAll(t, saved); !reflect.DeepEqual(got, want) || s.Unreadable != 0 {
				t.Errorf("%s of %s: %+v, %+v", name, line, got, s.Problems)
			}
		}
	}
}

func TestUnreadableLinesAreCountedWithTheirCause(t *testing.T) {
	get := s3Line(`REST.GET.OBJECT a "GET /a HTTP/1.1" 200 - 100 100`)
	for line, cause := range map[string]string{
		`192.0.2.3 - - [01/Dec/2026:12:00:00 +0000] "GET / HTTP/1.1" 200 5`: "not a line of",
		`{"other":"log"}`:                                "not a line of",
		get[:strings.Index(get, " 100 100")+6]:           "ends too early",
		strings.Replace(get, "Dec", "Dez", 1):            "the time is not like",
		strings.Replace(get, "2026", "9026", 1):          "the year",
		strings.Replace(get, "- 100", "- -100", 1):       "bytes sent is not a number",
		strings.Replace(get, "100 7", "1,000 7", 1):      "the object size is not a number",
		cloudFrontLine("1", "GET", "/", "", "", "")[:50]: "needs 14 fields",
		`{"cs-uri-stem":"/a"}`:                           "needs the fields date",
		jsonLine[:len(jsonLine)-1]:                       "JSON is broken",
		jsonLine + jsonLine:                              "JSON is broken",
		textStart + `key="a`:                             "quoted text",
		textStart + "method=GET":                         "needs the fields time",
		inUTF16(get, binary.LittleEndian):                "zero byte",
		strings.Repeat("x", 3*maxLineBytes):              "more than 256 KiB",
	} {
		got, s := readAll(t, get+"\n"+line+"\n\n"+line+"\ntime=2026-12-01T12:00:00Z level=WARN msg=\"slow request\" status=200\n"+get)
		if len(got) != 2 || s.Lines != 5 || s.OtherLines != 1 || s.Unreadable != 2 || len(s.Problems) != 1 {
			t.Errorf("%.100q: %+v", line, s)
		} else if p := s.Problems[0]; p.Line != 2 || p.Lines != 2 || !strings.Contains(p.Cause, cause) ||
			!strings.HasPrefix(line, p.Text) || len(p.Text) > maxExampleBytes {
			t.Errorf("%.100q: %+v, want %q", line, p, cause)
		}
	}
}

func TestDamagedGzipIsCounted(t *testing.T) {
	whole := packed(strings.Repeat(jsonLine+"\n", 3))
	for length := 2; length < len(whole); length++ {
		if _, s := readAll(t, whole[:length]); s.Unreadable != 1 || !strings.Contains(s.Problems[0].Cause, "gzip") {
			t.Errorf("%d of %d bytes: %+v", length, len(whole), s)
		}
	}
}

func TestAFailingFileIsAnError(t *testing.T) {
	failed := errors.New("the disk failed")
	for _, start := range []string{"", jsonLine + "\n", packed(jsonLine)[:30]} {
		r := NewReader(func(*Request) error { return nil })
		if err := r.Read(t.Context(), "log", io.MultiReader(strings.NewReader(start), iotest.ErrReader(failed))); !errors.Is(err, failed) {
			t.Errorf("after %q: %v", start, err)
		}
	}
}

func FuzzParser(f *testing.F) {
	for line := range lines {
		f.Add(line)
	}
	f.Add(`{"log":"{\"a\":[1]}"}`)
	f.Add("\n")
	f.Fuzz(func(t *testing.T, text string) {
		var p parser
		var r Request
		for line := range strings.Lines(text) {
			if p.parse(strings.TrimSpace(line), &r) == nil &&
				(r.Sent < 0 || r.Size < Unknown || r.Time.Year() < firstYear || r.Format == "") {
				t.Errorf("%+v", r)
			}
		}
	})
}
