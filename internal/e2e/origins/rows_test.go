package origins

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/web"
)

const mib = 1 << 20

// row is a sequence of requests.
type row struct {
	name   string
	bucket string // "" means cached
	// fill stores the objects of a row that only reads. Both sides then read the same objects, and the nodes a second
	// time. Without it, each side plays in its own folder.
	fill     func(*client)
	play     func(*client)
	want     string // the statuses that AWS documents
	uncached bool   // nodes pass these reads to the store each time
	only     string // the names of the stores to which the row applies; "" for all
}

func (r row) appliesTo(store string) bool {
	return r.only == "" || slices.Contains(strings.Fields(r.only), store)
}

// lackTrailers are the stores that refuse trailers, or take them for content.
const lackTrailers = "Ceph Swift rclone"

var rows = []row{
	// Reads.
	{name: "small object", fill: holds(1000), want: "200 200", play: func(c *client) { c.do("GET", "a"); c.do("HEAD", "a") }},
	{name: "empty object", fill: holds(0), want: "200 200", play: func(c *client) { c.do("GET", "a"); c.do("HEAD", "a") }},
	{name: "object in parts", fill: holdsParts, want: "200 200", play: func(c *client) { c.do("GET", "a"); c.do("HEAD", "a") }},
	{name: "ranges", fill: holds(3 * mib), want: "206 206 206 206", play: ranges("1048570-1048590", "0-0", "-5", "3000000-9999999")},
	{name: "range beyond the end", fill: holds(10), want: "206 416", play: ranges("0-", "10-")},
	{name: "part", fill: holdsParts, want: "206", play: func(c *client) { c.do("GET", "a?partNumber=2") }},
	{name: "missing key", fill: holds(1), want: "404 404", play: func(c *client) { c.do("GET", "none"); c.do("HEAD", "none") }},
	{name: "conditions", fill: holds(1000), want: "200 304 200 200 412 304", play: func(c *client) {
		got := c.do("GET", "a")
		for _, name := range []string{"If-None-Match", "If-Match"} {
			c.do("GET", "a", web.Header(name, got.Field("Etag")))
			c.do("GET", "a", web.Header(name, `"another"`))
		}
		c.do("GET", "a", web.Header("If-Modified-Since", got.Field("Last-Modified")))
	}},
	{name: "odd names", fill: holdsNames, want: "200 200 200 200 200 200", play: func(c *client) {
		for _, name := range names {
			c.do("GET", name)
		}
	}},
	{name: "attributes in two lines", fill: holds(1000), uncached: true, want: "200", play: func(c *client) {
		c.do("GET", "a?attributes", web.AddHeader("X-Amz-Object-Attributes", "ETag", "X-Amz-Object-Attributes", "ObjectSize"))
	}},
	{name: "large object of the Swift API", only: "Ceph Swift", fill: holdsSegments, want: "206 206 200", play: func(c *client) {
		ranges("0-99", "70000000-70000099")(c)
		c.do("GET", "a")
	}},

	// Lists.
	{name: "list", fill: holdsNames, want: "200 200 200", play: func(c *client) {
		c.do("GET", "?list-type=2&prefix=~")
		c.do("GET", "?list-type=2&prefix=~&delimiter=/&encoding-type=url")
		c.do("GET", "?list-type=2&prefix=~none")
	}},
	{name: "list in pages", fill: holdsNames, want: "200 200", play: func(c *client) {
		token := element(c.do("GET", "?list-type=2&prefix=~&max-keys=4"), "NextContinuationToken")
		c.do("GET", "?list-type=2&prefix=~&max-keys=4&continuation-token="+url.QueryEscape(token))
	}},
	{name: "list of version 1", fill: holdsNames, want: "200 200", play: func(c *client) {
		c.do("GET", "?prefix=~&delimiter=/&max-keys=2")
		c.do("GET", "?prefix=~&marker=~b")
	}},

	// Writes. Each read before a write puts into the cache what the write must end.
	{name: "put, overwrite and delete", want: "404 200 200 200 200 200 200 204 404 200", play: func(c *client) {
		c.do("GET", "a")
		c.do("GET", "?list-type=2&prefix=~")
		for version := range 2 {
			c.do("PUT", "a", content(version, 70_000), described)
			c.do("GET", "a")
		}
		c.do("GET", "?list-type=2&prefix=~")
		c.do("DELETE", "a")
		c.do("GET", "a")
		c.do("GET", "?list-type=2&prefix=~")
	}},
	{name: "upload in parts", want: "404 200 200 200 200 200", play: func(c *client) {
		c.do("GET", "a")
		uploadParts(c.do)
		c.do("GET", "a")
	}},
	{name: "aborted upload", want: "200 204 404", play: func(c *client) {
		c.do("DELETE", "a?uploadId="+url.QueryEscape(element(c.do("POST", "a?uploads"), "UploadId")))
		c.do("GET", "a")
	}},
	{name: "copy", want: "200 404 200 200", play: func(c *client) {
		c.do("PUT", "a", content(0, 1000), described)
		c.do("GET", "b")
		c.do("PUT", "b", web.Header("X-Amz-Copy-Source", c.path("a")))
		c.do("GET", "b")
	}},
	{name: "delete of many", want: "200 200 200 404", play: func(c *client) {
		c.do("PUT", "a", content(0, 1000), described)
		c.do("GET", "a")
		body := "<Delete><Object><Key>" + c.folder + "a</Key></Object></Delete>"
		c.do("POST", "?delete", web.Body(body), digestOf(body))
		c.do("GET", "a")
	}},
	{name: "conditional put", want: "200 412 412 200 200", play: func(c *client) {
		etag := c.do("PUT", "a", content(0, 10), described, web.Header("If-None-Match", "*")).Field("Etag")
		c.do("PUT", "a", content(1, 10), described, web.Header("If-None-Match", "*"))
		c.do("PUT", "a", content(2, 10), described, web.Header("If-Match", `"another"`))
		c.do("PUT", "a", content(3, 10), described, web.Header("If-Match", etag))
		c.do("GET", "a")
	}},
	{name: "wrong digest", want: "400 404", play: func(c *client) {
		c.do("PUT", "a", content(0, 10), digestOf("another"))
		c.do("GET", "a")
	}},
	{name: "metadata in two lines", want: "200 200", play: func(c *client) {
		c.do("PUT", "a", content(0, 10), described, web.AddHeader("X-Amz-Meta-Colour", "green"))
		c.do("GET", "a")
	}},
	{name: "trailer", want: "200 200", play: putsTrailer(trailedBody)},
	{name: "trailer that the nodes remove", only: lackTrailers, bucket: plain, want: "200 200", play: putsTrailer(trailedBody)},
	{name: "wrong trailer that the nodes remove", only: lackTrailers, bucket: plain, want: "400 404", play: putsTrailer("another")},

	// Revalidations after changes that bypass the nodes.
	{name: "unchanged object", bucket: strict, want: "200 200 200 200", play: func(c *client) {
		holds(70_000)(c)
		c.do("GET", "a")
		for range 3 {
			c.revalidates("a")
		}
	}},
	{name: "changed object", bucket: strict, want: "200 200 200 206 404", play: func(c *client) {
		for version := range 3 {
			c.atStore("PUT", "a", content(version, 70_000), described)
			c.do("GET", "a")
		}
		c.atStore("PUT", "a", content(3, 70_000), described)
		ranges("100-199")(c)
		c.atStore("DELETE", "a")
		c.do("GET", "a")
	}},
	{name: "changed headers", bucket: strict, want: "200 200", play: func(c *client) {
		holds(1000)(c)
		old := c.do("GET", "a").Field("Last-Modified")
		patiently.Until(c.t, "the object has a later date", func() bool {
			c.atStore("PUT", "a", content(0, 1000), web.Header("Content-Type", "text/html", "X-Amz-Meta-Colour", "red"))
			return c.atStore("HEAD", "a").Field("Last-Modified") != old
		})
		c.do("GET", "a")
	}},
}

// names are keys in the form that a signature needs.
var names = []string{"100%25", "a%20b", "a%2Bb", "dir/one", "dir/two", "%C3%A4%E6%97%A5"}

var described = web.Header("Content-Type", "text/x-rookery", "Cache-Control", "max-age=7200", "Content-Language", "de",
	"Content-Disposition", `attachment; filename="a"`, "X-Amz-Meta-Colour", "blue")

// content returns a body whose bytes depend on the version and on their offset.
func content(version int, size int64) web.Option {
	return web.Body(pattern.Object{Key: strconv.Itoa(version), Size: size}.Bytes(0, size))
}

func digestOf(body string) web.Option {
	sum := md5.Sum([]byte(body))
	return web.Header("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
}

func holds(size int64) func(*client) {
	return func(c *client) { c.atStore("PUT", "a", content(0, size), described) }
}

func holdsParts(c *client) { uploadParts(c.atStore) }

func holdsNames(c *client) {
	for i, name := range names {
		c.atStore("PUT", name, content(i, 10), described)
	}
}

// holdsSegments stores a dynamic large object through the Swift API. It is larger than a node's first fetch.
func holdsSegments(c *client) {
	for i := range 3 {
		c.atStore("PUT", fmt.Sprint("segments/", i), content(i, 24*mib))
	}
	login := web.Do(c.t, transport.RoundTrip, "GET", "http://"+c.direct.address+"/auth/v1.0",
		web.Header("X-Auth-User", c.swiftUser, "X-Auth-Key", secret))
	web.Do(c.t, transport.RoundTrip, "PUT", login.Field("X-Storage-Url")+"/"+c.path("a"),
		web.Header("X-Auth-Token", login.Field("X-Auth-Token"), "X-Object-Manifest", c.path("segments/")),
	).RequireStatus(http.StatusCreated)
}

func ranges(all ...string) func(*client) {
	return func(c *client) {
		for _, r := range all {
			c.do("GET", "a", web.Header("Range", "bytes="+r))
		}
	}
}

// uploadParts uploads the object "a" in two parts.
func uploadParts(send func(method, target string, options ...web.Option) web.Response) {
	upload := "a?uploadId=" + url.QueryEscape(element(send("POST", "a?uploads", described), "UploadId"))
	parts := ""
	for i, size := range []int64{5 * mib, 70_000} {
		etag := send("PUT", fmt.Sprint(upload, "&partNumber=", i+1), content(i, size)).Field("Etag")
		parts += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, etag)
	}
	send("POST", upload, web.Body("<CompleteMultipartUpload>"+parts+"</CompleteMultipartUpload>"))
}

var trailedBody = strings.Repeat("trailed ", 10_000)

// putsTrailer uploads trailedBody as boto3 does over HTTPS, with the checksum of a text, and reads the object.
func putsTrailer(summed string) func(*client) {
	sum := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(summed))))
	body := fmt.Sprintf("%x\r\n%s\r\n0\r\nx-amz-checksum-crc32:%s\r\n\r\n", len(trailedBody), trailedBody, sum)
	return func(c *client) {
		c.do("PUT", "a", web.Body(body), described, web.Header(
			"Content-Encoding", "aws-chunked", "X-Amz-Content-Sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
			"X-Amz-Decoded-Content-Length", strconv.Itoa(len(trailedBody)), "X-Amz-Trailer", "x-amz-checksum-crc32",
			"X-Amz-Sdk-Checksum-Algorithm", "CRC32"))
		if got := c.do("GET", "a"); got.Status == http.StatusOK && got.Text() != trailedBody {
			c.results[len(c.results)-1]["status"] = "garbled"
		}
	}
}

// revalidates reads an unchanged object. Through nodes, that must cost one request and no byte of a body.
func (c *client) revalidates(key string) {
	c.t.Helper()
	c.meter.Take(c.bucket)
	before := c.meter.Sent(c.bucket)
	c.do("GET", key)
	bill, sent := c.meter.Take(c.bucket), c.meter.Sent(c.bucket)-before
	if isStraight := c.servers[0] == c.direct; !isStraight && (len(bill) != 1 || sent != 0) {
		c.t.Errorf("a revalidation cost %d requests and %d bytes, want one request and no byte:\n%s", len(bill), sent, bill.Lines())
	}
}
