package upload_test

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"rookery/gateway"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

func TestFormsUploadFiles(t *testing.T) {
	const more = `, ["starts-with", "$Content-Type", "image/"], {"acl": "public-read"}, ` +
		`["eq", "$x-amz-meta-a", "b"], ["content-length-range", 1, 10]`
	for _, c := range []struct {
		name     string
		change   func(*gatewaytest.Form)
		status   int
		asked    string
		location string // the end of it
	}{
		{"only what is needed", nil, 204, `PUT user/a? "text" changes ["user/a"]`, "/written/user/a"},
		{"the file's name", func(u *gatewaytest.Form) {
			u.Fields[1], u.Filename = "user/${filename}", `C:\x\b c.jpg`
		}, 204, `PUT user/b c.jpg? "text" changes ["user/b c.jpg"]`, "/written/user/b%20c.jpg"},
		{"more fields", func(u *gatewaytest.Form) {
			u.Conditions += more
			u.Fields = append(u.Fields, "acl", "public-read", "Content-Type", "image/png", "x-amz-meta-a", "b", "x-ignore-c", "d")
		}, 204, `PUT user/a? "text" changes ["user/a"]`, "/written/user/a"},
		{"fields after the file", func(u *gatewaytest.Form) {
			u.After = []string{"submit", "Upload"}
		}, 204, `PUT user/a? "text" changes ["user/a"]`, "/written/user/a"},
		{"an empty file", func(u *gatewaytest.Form) { u.File = "" }, 204, `PUT user/a? "" changes ["user/a"]`, "/written/user/a"},
		{"a status", func(u *gatewaytest.Form) {
			u.Conditions += `, {"success_action_status": "201"}`
			u.Fields = append(u.Fields, "success_action_status", "201")
		}, 201, `PUT user/a? "text" changes ["user/a"]`, "/written/user/a"},
		{"a page", func(u *gatewaytest.Form) {
			u.Conditions += `, ["starts-with", "$success_action_redirect", "https://app.test/"]`
			u.Fields = append(u.Fields, "success_action_redirect", "https://app.test/done?a=b")
		}, 303, `PUT user/a? "text" changes ["user/a"]`, "https://app.test/done?a=b&bucket=written&key=user%2Fa&etag=%22new%22"},
	} {
		f, w := gatewaytest.StartWritable(t)
		u := gatewaytest.ValidForm(c.change)
		got := f.Post(&u)
		if asked := strings.Join(w.Received, ", "); got.Status != c.status || asked != c.asked ||
			!strings.HasSuffix(got.Header.Get("Location"), c.location) || got.Header.Get("Etag") != `"new"` {
			t.Errorf("%s: %d %v %s; S3 was asked for %q", c.name, got.Status, got.Header, got.Body, asked)
		}
		if c.status == 201 && !bytes.Contains(got.Body, []byte("<Bucket>written</Bucket><Key>user/a</Key><ETag>&#34;new&#34;</ETag>")) {
			t.Errorf("%s: %s", c.name, got.Body)
		}
		want := []object.Field{
			{Name: "Content-Type", Value: "image/png"}, {Name: "X-Amz-Acl", Value: "public-read"}, {Name: "X-Amz-Meta-A", Value: "b"},
		}
		if c.name == "more fields" && fmt.Sprint(w.Header) != fmt.Sprint(want) {
			t.Errorf("S3 gets %v, want %v", w.Header, want)
		}
	}
}

// TestReasonsOfPolicies expects S3's text.
func TestReasonsOfPolicies(t *testing.T) {
	f, _ := gatewaytest.StartWritable(t)
	u := gatewaytest.ValidForm(func(u *gatewaytest.Form) { u.Expiration = "2001-01-01T00:00:00Z" })
	if got := f.Post(&u); !bytes.Contains(got.Body, []byte("<Message>Invalid according to Policy: Policy expired.</Message>")) {
		t.Errorf("%s", got.Body)
	}
}

// TestRefusedForms expects that S3 is not asked.
func TestRefusedForms(t *testing.T) {
	field := func(name, value string) func(*gatewaytest.Form) {
		return func(u *gatewaytest.Form) { u.Fields = append(u.Fields, name, value) }
	}
	condition := func(text string) func(*gatewaytest.Form) {
		return func(u *gatewaytest.Form) { u.Conditions += ", " + text }
	}
	for _, c := range []struct {
		name   string
		change func(*gatewaytest.Form)
		status int
		code   string
	}{
		{"another secret", func(u *gatewaytest.Form) { u.Signer.Secret = reader.Secret }, 403, "SignatureDoesNotMatch"},
		{"an unknown key", func(u *gatewaytest.Form) { u.Signer.AccessKey = "AKNOBODY" }, 403, "InvalidAccessKeyId"},
		{"a key that reads", func(u *gatewaytest.Form) { u.Signer = reader }, 403, "AccessDenied"},
		{"no signature", func(u *gatewaytest.Form) { u.Signer.AccessKey = "" }, 403, "AccessDenied"},
		{"an expired policy", func(u *gatewaytest.Form) { u.Expiration = "2001-01-01T00:00:00Z" }, 403, "AccessDenied"},
		{"a policy without a date", func(u *gatewaytest.Form) { u.Expiration = "tomorrow" }, 400, "InvalidPolicyDocument"},
		{"an unknown condition", condition(`["ends-with", "$key", "a"]`), 400, "InvalidPolicyDocument"},
		{"another key", func(u *gatewaytest.Form) { u.Fields[1] = "other/a" }, 403, "AccessDenied"},
		{"another key by the file's name", func(u *gatewaytest.Form) {
			u.Conditions, u.Fields[1], u.Filename = `{"bucket": "written"}, {"key": "${filename}"}`, "${filename}", "other"
		}, 403, "AccessDenied"},
		{"another bucket", func(u *gatewaytest.Form) { u.Conditions = `{"bucket": "public"}, ["starts-with", "$key", ""]` }, 403, "AccessDenied"},
		{"no condition on the bucket", func(u *gatewaytest.Form) { u.Conditions = `["starts-with", "$key", ""]` }, 403, "AccessDenied"},
		{"an unlisted field", field("acl", "public-read"), 403, "AccessDenied"},
		{"a missing field", condition(`{"acl": "private"}`), 403, "AccessDenied"},
		{"another type in a list", func(u *gatewaytest.Form) {
			u.Conditions += `, ["starts-with", "$Content-Type", "image/"]`
			u.Fields = append(u.Fields, "Content-Type", "image/png, text/html")
		}, 403, "AccessDenied"},
		{"a small file", condition(`["content-length-range", 5, 10]`), 400, "EntityTooSmall"},
		{"a large file", condition(`["content-length-range", 0, 3]`), 400, "EntityTooLarge"},
		{"no key", func(u *gatewaytest.Form) { u.Conditions, u.Fields = `{"bucket": "written"}`, nil }, 400, "InvalidArgument"},
		{"a key twice", field("KEY", "user/b"), 400, "IncompleteBody"},
		{"no file", func(u *gatewaytest.Form) { u.Filename = "" }, 400, "InvalidArgument"},
		{"too many fields", field("x-ignore-a", strings.Repeat("x", 20<<10)), 400, "MaxPostPreDataLengthExceeded"},
		{"a line in a field", func(u *gatewaytest.Form) {
			u.Conditions += `, ["starts-with", "$x-amz-meta-a", ""]`
			u.Fields = append(u.Fields, "x-amz-meta-a", "b\r\nX-Amz-Acl: public-read")
		}, 400, "MalformedPOSTRequest"},
		{"a customer's key", func(u *gatewaytest.Form) {
			u.Conditions += `, ["starts-with", "$x-amz-server-side-encryption-customer-algorithm", ""]`
			u.Fields = append(u.Fields, "x-amz-server-side-encryption-customer-algorithm", "AES256")
		}, 501, "NotImplemented"},
		{"a presigned URL too", func(u *gatewaytest.Form) { u.Query = "?X-Amz-Signature=x" }, 403, "AccessDenied"},
		{"both versions", field("AWSAccessKeyId", writer.AccessKey), 403, "AccessDenied"},
	} {
		f, w := gatewaytest.StartWritable(t)
		u := gatewaytest.ValidForm(c.change)
		got := f.Post(&u)
		if got.Status != c.status || !bytes.Contains(got.Body, []byte("<Code>"+c.code+"</Code>")) || len(w.Received) > 0 {
			t.Errorf("%s: %d %s, want %d %s; S3 was asked for %q", c.name, got.Status, got.Body, c.status, c.code, w.Received)
		}
	}
}

// A token is no proof for a form: its policy is missing.
func TestFormsNeedAPolicy(t *testing.T) {
	f, w := gatewaytest.StartWithRoles(t, nil)
	const body = "--b\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\nk\r\n" +
		"--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\ntext\r\n--b--\r\n"
	got := f.As("editor", "POST", "/drafts", body, "Content-Type", "multipart/form-data; boundary=b")
	if got.Status != 403 || len(w.Received) > 0 {
		t.Errorf("%d %s; S3 was asked for %q", got.Status, got.Body, w.Received)
	}
}

// A large file goes to S3 while it arrives. S3 never gets all of it if the form ends elsewhere than expected.
func TestLargeFormsAreStreamed(t *testing.T) {
	large := strings.Repeat("0123456789abcdef", 9<<16)
	for _, c := range []struct {
		name   string
		change func(*gatewaytest.Form)
		whole  bool
	}{
		{"the file alone", func(u *gatewaytest.Form) { u.File = large }, true},
		{"a field after it", func(u *gatewaytest.Form) { u.File, u.After = large, []string{"submit", "Upload"} }, false},
		{"no line break at the end", func(u *gatewaytest.Form) { u.File, u.Unended = large, true }, false},
	} {
		sizes := make(chan [2]int64, 1)
		f := gatewaytest.StartUploads(t, func(w *object.Write) error {
			counted := &counter{}
			_, err := counted.readFrom(w)
			sizes <- [2]int64{counted.bytes, w.Length}
			return err
		}, gateway.Timeouts{}, func(*serve.Policy, *serve.Route) {})
		u := gatewaytest.ValidForm(c.change)
		got, size := f.Post(&u), <-sizes
		if whole := size[0] == size[1]; whole != c.whole || (got.Status == 204) != c.whole || c.whole && size[1] != int64(len(large)) {
			t.Errorf("%s: %d %s; S3 got %d of %d bytes", c.name, got.Status, got.Body, size[0], size[1])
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
		f, w := gatewaytest.StartWritable(t)
		form := gatewaytest.ValidForm(func(u *gatewaytest.Form) {
			u.Conditions += `, ["starts-with", "$tagging", ""]`
			u.Fields = append(u.Fields, "tagging", document)
		})
		got := f.Post(&form)
		if want == "" {
			if got.Status != 400 || !bytes.Contains(got.Body, []byte("MalformedXML")) || len(w.Received) > 0 {
				t.Errorf("%s: %d %s; S3 was asked for %q", document, got.Status, got.Body, w.Received)
			}
		} else if got.Status != 204 || len(w.Header) != 1 || w.Header[0] != (object.Field{Name: "X-Amz-Tagging", Value: want}) {
			t.Errorf("%s: %d %s; S3 got %v, want the tags %s", document, got.Status, got.Body, w.Header, want)
		}
	}
}
