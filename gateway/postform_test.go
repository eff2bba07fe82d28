package gateway_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"

	"rookery/gateway"
	"rookery/internal/object"
)

// upload is a form with a file in it. Fields are name, value, name, value.
type upload struct {
	conditions     string // of the policy, beside those of the signature
	expiration     string
	fields, after  []string // before and after the file
	key, secret    string
	file, filename string
	query          string
	header         http.Header
	unended        bool // without the line break at the end
}

// valid returns a form that the writer's key allows.
func valid(change func(*upload)) upload {
	u := upload{
		conditions: `{"bucket": "written"}, ["starts-with", "$key", "user/"]`, expiration: "2099-01-01T00:00:00.000Z",
		fields: []string{"key", "user/a"}, key: writerKey, secret: writerSecret, file: "text", filename: "photo.jpg",
	}
	if change != nil {
		change(&u)
	}
	return u
}

func mac(key []byte, text string) []byte {
	m := hmac.New(sha256.New, key)
	m.Write([]byte(text))
	return m.Sum(nil)
}

// signature returns the fields of the policy and its signature.
func (u *upload) signature() []string {
	date := clock.UTC().Format("20060102")
	credential := u.key + "/" + date + "/eu-1/s3/aws4_request"
	stamp := clock.UTC().Format("20060102T150405Z")
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil,
		`{"expiration": %q, "conditions": [%s, {"x-amz-algorithm": "AWS4-HMAC-SHA256"}, {"x-amz-credential": %q}, {"x-amz-date": %q}]}`,
		u.expiration, u.conditions, credential, stamp))
	key := []byte("AWS4" + u.secret)
	for _, part := range []string{date, "eu-1", "s3", "aws4_request"} {
		key = mac(key, part)
	}
	return []string{
		"X-Amz-Algorithm", "AWS4-HMAC-SHA256", "X-Amz-Credential", credential,
		"X-Amz-Date", stamp, "Policy", policy, "X-Amz-Signature", hex.EncodeToString(mac(key, policy)),
	}
}

// post sends the form.
func (f *front) post(u *upload) reply {
	f.t.Helper()
	var body bytes.Buffer
	parts := multipart.NewWriter(&body)
	write := func(fields []string) {
		for i := 0; i < len(fields); i += 2 {
			if err := parts.WriteField(fields[i], fields[i+1]); err != nil {
				f.t.Fatal(err)
			}
		}
	}
	write(u.fields)
	if u.key != "" {
		write(u.signature())
	}
	if u.filename != "" {
		file, err := parts.CreateFormFile("file", u.filename)
		if err != nil {
			f.t.Fatal(err)
		}
		_, _ = file.Write([]byte(u.file)) // a bytes.Buffer does not fail
	}
	write(u.after)
	_ = parts.Close()
	if u.unended {
		body.Truncate(body.Len() - len("\r\n"))
	}
	r, err := http.NewRequestWithContext(f.t.Context(), http.MethodPost, f.server.URL+"/written"+u.query, &body)
	if err != nil {
		f.t.Fatal(err)
	}
	for name, values := range u.header {
		r.Header[name] = values
	}
	r.Header.Set("Content-Type", parts.FormDataContentType())
	client := *f.client
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return answerTo(f.t, &client, r)
}

func TestFormsUploadFiles(t *testing.T) {
	const more = `, ["starts-with", "$Content-Type", "image/"], {"acl": "public-read"}, ` +
		`["eq", "$x-amz-meta-a", "b"], ["content-length-range", 1, 10]`
	for _, c := range []struct {
		name     string
		change   func(*upload)
		status   int
		asked    string
		location string // the end of it
	}{
		{"only what is needed", nil, 204, `PUT user/a? "text" changes ["user/a"]`, "/written/user/a"},
		{"the file's name", func(u *upload) {
			u.fields[1], u.filename = "user/${filename}", `C:\x\b c.jpg`
		}, 204, `PUT user/b c.jpg? "text" changes ["user/b c.jpg"]`, "/written/user/b%20c.jpg"},
		{"more fields", func(u *upload) {
			u.conditions += more
			u.fields = append(u.fields, "acl", "public-read", "Content-Type", "image/png", "x-amz-meta-a", "b", "x-ignore-c", "d")
		}, 204, `PUT user/a? "text" changes ["user/a"]`, "/written/user/a"},
		{"fields after the file", func(u *upload) {
			u.after = []string{"submit", "Upload"}
		}, 204, `PUT user/a? "text" changes ["user/a"]`, "/written/user/a"},
		{"an empty file", func(u *upload) { u.file = "" }, 204, `PUT user/a? "" changes ["user/a"]`, "/written/user/a"},
		{"a status", func(u *upload) {
			u.conditions += `, {"success_action_status": "201"}`
			u.fields = append(u.fields, "success_action_status", "201")
		}, 201, `PUT user/a? "text" changes ["user/a"]`, "/written/user/a"},
		{"a page", func(u *upload) {
			u.conditions += `, ["starts-with", "$success_action_redirect", "https://app.test/"]`
			u.fields = append(u.fields, "success_action_redirect", "https://app.test/done?a=b")
		}, 303, `PUT user/a? "text" changes ["user/a"]`, "https://app.test/done?a=b&bucket=written&key=user%2Fa&etag=%22new%22"},
	} {
		f, w := newWritable(t)
		u := valid(c.change)
		got := f.post(&u)
		if asked := strings.Join(w.received, ", "); got.status != c.status || asked != c.asked ||
			!strings.HasSuffix(got.header.Get("Location"), c.location) || got.header.Get("Etag") != `"new"` {
			t.Errorf("%s: %d %v %s; S3 was asked for %q", c.name, got.status, got.header, got.body, asked)
		}
		if c.status == 201 && !bytes.Contains(got.body, []byte("<Bucket>written</Bucket><Key>user/a</Key><ETag>&#34;new&#34;</ETag>")) {
			t.Errorf("%s: %s", c.name, got.body)
		}
		want := []object.Field{
			{Name: "Content-Type", Value: "image/png"}, {Name: "X-Amz-Acl", Value: "public-read"}, {Name: "X-Amz-Meta-A", Value: "b"},
		}
		if c.name == "more fields" && fmt.Sprint(w.header) != fmt.Sprint(want) {
			t.Errorf("S3 gets %v, want %v", w.header, want)
		}
	}
}

// TestReasonsOfPolicies expects S3's text.
func TestReasonsOfPolicies(t *testing.T) {
	f, _ := newWritable(t)
	u := valid(func(u *upload) { u.expiration = "2001-01-01T00:00:00Z" })
	if got := f.post(&u); !bytes.Contains(got.body, []byte("<Message>Invalid according to Policy: Policy expired.</Message>")) {
		t.Errorf("%s", got.body)
	}
}

// TestRefusedForms expects that S3 is not asked.
func TestRefusedForms(t *testing.T) {
	field := func(name, value string) func(*upload) {
		return func(u *upload) { u.fields = append(u.fields, name, value) }
	}
	condition := func(text string) func(*upload) { return func(u *upload) { u.conditions += ", " + text } }
	for _, c := range []struct {
		name   string
		change func(*upload)
		status int
		code   string
	}{
		{"another secret", func(u *upload) { u.secret = readerSecret }, 403, "SignatureDoesNotMatch"},
		{"an unknown key", func(u *upload) { u.key = "AKNOBODY" }, 403, "InvalidAccessKeyId"},
		{"a key that reads", func(u *upload) { u.key, u.secret = readerKey, readerSecret }, 403, "AccessDenied"},
		{"no signature", func(u *upload) { u.key = "" }, 403, "AccessDenied"},
		{"an expired policy", func(u *upload) { u.expiration = "2001-01-01T00:00:00Z" }, 403, "AccessDenied"},
		{"a policy without a date", func(u *upload) { u.expiration = "tomorrow" }, 400, "InvalidPolicyDocument"},
		{"an unknown condition", condition(`["ends-with", "$key", "a"]`), 400, "InvalidPolicyDocument"},
		{"another key", func(u *upload) { u.fields[1] = "other/a" }, 403, "AccessDenied"},
		{"another key by the file's name", func(u *upload) {
			u.conditions, u.fields[1], u.filename = `{"bucket": "written"}, {"key": "${filename}"}`, "${filename}", "other"
		}, 403, "AccessDenied"},
		{"another bucket", func(u *upload) { u.conditions = `{"bucket": "public"}, ["starts-with", "$key", ""]` }, 403, "AccessDenied"},
		{"no condition on the bucket", func(u *upload) { u.conditions = `["starts-with", "$key", ""]` }, 403, "AccessDenied"},
		{"an unlisted field", field("acl", "public-read"), 403, "AccessDenied"},
		{"a missing field", condition(`{"acl": "private"}`), 403, "AccessDenied"},
		{"another type in a list", func(u *upload) {
			u.conditions += `, ["starts-with", "$Content-Type", "image/"]`
			u.fields = append(u.fields, "Content-Type", "image/png, text/html")
		}, 403, "AccessDenied"},
		{"a small file", condition(`["content-length-range", 5, 10]`), 400, "EntityTooSmall"},
		{"a large file", condition(`["content-length-range", 0, 3]`), 400, "EntityTooLarge"},
		{"no key", func(u *upload) { u.conditions, u.fields = `{"bucket": "written"}`, nil }, 400, "InvalidArgument"},
		{"a key twice", field("KEY", "user/b"), 400, "IncompleteBody"},
		{"no file", func(u *upload) { u.filename = "" }, 400, "InvalidArgument"},
		{"too many fields", field("x-ignore-a", strings.Repeat("x", 20<<10)), 400, "MaxPostPreDataLengthExceeded"},
		{"a line in a field", func(u *upload) {
			u.conditions += `, ["starts-with", "$x-amz-meta-a", ""]`
			u.fields = append(u.fields, "x-amz-meta-a", "b\r\nX-Amz-Acl: public-read")
		}, 400, "MalformedPOSTRequest"},
		{"a customer's key", func(u *upload) {
			u.conditions += `, ["starts-with", "$x-amz-server-side-encryption-customer-algorithm", ""]`
			u.fields = append(u.fields, "x-amz-server-side-encryption-customer-algorithm", "AES256")
		}, 501, "NotImplemented"},
		{"a presigned URL too", func(u *upload) { u.query = "?X-Amz-Signature=x" }, 403, "AccessDenied"},
		{"SigV2", field("AWSAccessKeyId", writerKey), 400, "InvalidRequest"},
	} {
		f, w := newWritable(t)
		u := valid(c.change)
		got := f.post(&u)
		if got.status != c.status || !bytes.Contains(got.body, []byte("<Code>"+c.code+"</Code>")) || len(w.received) > 0 {
			t.Errorf("%s: %d %s, want %d %s; S3 was asked for %q", c.name, got.status, got.body, c.status, c.code, w.received)
		}
	}
}

// A token is no proof for a form: its policy is missing.
func TestFormsNeedAPolicy(t *testing.T) {
	f, w := newForTokens(t, nil)
	const body = "--b\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\nk\r\n" +
		"--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\ntext\r\n--b--\r\n"
	got := f.as("editor", "POST", "/drafts", body, "Content-Type", "multipart/form-data; boundary=b")
	if got.status != 403 || len(w.received) > 0 {
		t.Errorf("%d %s; S3 was asked for %q", got.status, got.body, w.received)
	}
}

// A large file goes to S3 while it arrives. S3 never gets all of it if the form ends elsewhere than expected.
func TestLargeFormsAreStreamed(t *testing.T) {
	large := strings.Repeat("0123456789abcdef", 9<<16)
	for _, c := range []struct {
		name   string
		change func(*upload)
		whole  bool
	}{
		{"the file alone", func(u *upload) { u.file = large }, true},
		{"a field after it", func(u *upload) { u.file, u.after = large, []string{"submit", "Upload"} }, false},
		{"no line break at the end", func(u *upload) { u.file, u.unended = large, true }, false},
	} {
		sizes := make(chan [2]int64, 1)
		f := newUploads(t, func(w *object.Write) error {
			counted := &counter{}
			_, err := counted.readFrom(w)
			sizes <- [2]int64{counted.bytes, w.Length}
			return err
		}, gateway.Timeouts{}, func(*gateway.Policy, *gateway.Route) {})
		u := valid(c.change)
		got, size := f.post(&u), <-sizes
		if whole := size[0] == size[1]; whole != c.whole || (got.status == 204) != c.whole || c.whole && size[1] != int64(len(large)) {
			t.Errorf("%s: %d %s; S3 got %d of %d bytes", c.name, got.status, got.body, size[0], size[1])
		}
	}
}

// counter counts the bytes of a body.
type counter struct{ bytes int64 }

func (c *counter) Write(p []byte) (int, error) {
	c.bytes += int64(len(p))
	return len(p), nil
}

func (c *counter) readFrom(w *object.Write) (int64, error) {
	n, err := io.Copy(c, w.Body)
	if err != nil {
		err = fmt.Errorf("%w: %w", object.ErrUpload, err)
	}
	return n, err
}

// A form has its tags as XML, and PutObject takes them as a header.
func TestTagsOfAForm(t *testing.T) {
	for document, want := range map[string]string{
		"<Tagging><TagSet><Tag><Key>a b</Key><Value>1&amp;2</Value></Tag><Tag><Key>c</Key><Value/></Tag></TagSet></Tagging>": "a+b=1%262&c=",
		"<Tagging><TagSet>": "",
		"<Other/>":          "",
	} {
		f, w := newWritable(t)
		form := valid(func(u *upload) {
			u.conditions += `, ["starts-with", "$tagging", ""]`
			u.fields = append(u.fields, "tagging", document)
		})
		got := f.post(&form)
		if want == "" {
			if got.status != 400 || !bytes.Contains(got.body, []byte("MalformedXML")) || len(w.received) > 0 {
				t.Errorf("%s: %d %s; S3 was asked for %q", document, got.status, got.body, w.received)
			}
		} else if got.status != 204 || len(w.header) != 1 || w.header[0] != (object.Field{Name: "X-Amz-Tagging", Value: want}) {
			t.Errorf("%s: %d %s; S3 got %v, want the tags %s", document, got.status, got.body, w.header, want)
		}
	}
}
