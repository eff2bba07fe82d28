package gatewaytest

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"mime/multipart"
	"net/http"

	"rookery/internal/testkit"
	"rookery/internal/testkit/sigtest"
)

// Form is a browser's form with a file in it. Fields are name, value, name, value.
type Form struct {
	Conditions     string // of the policy, beside those of the signature
	Expiration     string
	Fields, After  []string       // before and after the file
	Signer         sigtest.Signer // without an AccessKey, the form has no policy
	File, Filename string
	Query          string
	Header         http.Header
	Unended        bool // without the line break at the end
}

// ValidForm returns a form of Writer for the bucket "written". change, if not nil, edits it.
func ValidForm(change func(*Form)) Form {
	u := Form{
		Conditions: `{"bucket": "written"}, ["starts-with", "$key", "user/"]`, Expiration: "2099-01-01T00:00:00.000Z",
		Fields: []string{"key", "user/a"}, Signer: Writer, File: "text", Filename: "photo.jpg",
	}
	if change != nil {
		change(&u)
	}
	return u
}

// signature returns the fields of the policy and its signature.
func (u *Form) signature() []string {
	credential, date := u.Signer.Credential(), u.Signer.Date()
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil,
		`{"expiration": %q, "conditions": [%s, {"x-amz-algorithm": %q}, {"x-amz-credential": %q}, {"x-amz-date": %q}]}`,
		u.Expiration, u.Conditions, sigtest.Algorithm, credential, date))
	return []string{
		"X-Amz-Algorithm", sigtest.Algorithm, "X-Amz-Credential", credential,
		"X-Amz-Date", date, "Policy", policy, "X-Amz-Signature", u.Signer.SignText(policy),
	}
}

// Post sends a form to the bucket "written", and follows no redirect.
func (f *Gateway) Post(u *Form) Response {
	f.t.Helper()
	var body bytes.Buffer
	parts := multipart.NewWriter(&body)
	write := func(fields []string) {
		for i := 0; i < len(fields); i += 2 {
			testkit.Must(f.t, parts.WriteField(fields[i], fields[i+1]))
		}
	}
	write(u.Fields)
	if u.Signer.AccessKey != "" {
		write(u.signature())
	}
	if u.Filename != "" {
		file, err := parts.CreateFormFile("file", u.Filename)
		testkit.Must(f.t, err)
		_, _ = file.Write([]byte(u.File)) // a bytes.Buffer does not fail
	}
	write(u.After)
	_ = parts.Close()
	if u.Unended {
		body.Truncate(body.Len() - len("\r\n"))
	}
	r := f.NewRequest(http.MethodPost, "/written"+u.Query, body.String(), u.Header)
	r.Header.Set("Content-Type", parts.FormDataContentType())
	client := *f.Client
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return Send(f.t, &client, r)
}
