package upload

import (
	"cmp"
	"context"
	"encoding/xml"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// serveForm uploads the file of a browser's form (S3 API reference, "POST Object"). The proof of who sends it is in
// the fields, so they are read before the client is authorised.
func (s *Sender) serveForm(ctx context.Context, x *serve.Exchange) error {
	r := &x.Request
	if r.BodyBytes < 0 {
		return s3api.ErrLengthNeeded
	}
	f, err := readForm(r)
	if err != nil {
		return BodyError(x, err)
	}
	name := f.fields["key"]
	if x.RefusesName(name) {
		return s3api.ErrInvalidURI
	}
	x.Op.Name, x.Op.Right.Name = name, name
	if err := authorize(ctx, x, f.fields); err != nil {
		return err
	}
	header, err := f.header()
	if err == nil {
		err = addConditions(x, header)
	}
	if err = cmp.Or(checkFormKey(name), err, serve.RefuseInWrite(x.Bucket, header)); err != nil {
		return err
	}
	end, err := x.Limits().BeginUpload()
	if err != nil {
		return err
	}
	defer end()
	x.Event.Key = object.Key{Bucket: x.Bucket.Bucket, Name: name}
	write := &object.Write{
		Key: x.Event.Key, Method: http.MethodPut, Changes: []string{name}, Hash: sigv4.UnsignedPayload,
	}
	write.Header = fieldsForS3(header, nil)
	release, err := s.openFile(ctx, x, f, write)
	defer release()
	if err != nil {
		return BodyError(x, err)
	}
	if err := x.CheckWrite(ctx, write, write.Length); err != nil {
		return err
	}
	if err := s.Send(ctx, x, write); err != nil {
		return err
	}
	return f.respond(x)
}

var keyNeeded = &s3api.Error{
	Status: 400, Code: "InvalidArgument",
	Message: "Bucket POST must contain a field named 'key'.  If it is specified, please check the order of the" +
		" fields.",
}

// checkFormKey refuses a name that a path could not have.
func checkFormKey(name string) error {
	switch {
	case name == "":
		return keyNeeded
	case len(name) > object.MaxNameBytes:
		return s3api.ErrKeyTooLong
	case !utf8.ValidString(name):
		return s3api.ErrInvalidURI
	}
	return nil
}

// header returns the fields that a PutObject has in its header.
func (f *form) header() (http.Header, error) {
	h := http.Header{}
	for name, value := range f.fields {
		switch name {
		case "x-amz-algorithm", "x-amz-credential", "x-amz-signature":
			continue
		case "acl":
			name = "x-amz-acl"
		case "tagging":
			var err error
			if name, value, err = taggingHeader(value); err != nil {
				return nil, err
			}
		}
		if strings.ContainsFunc(value, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }) {
			return nil, malformedForm
		}
		if !strings.HasPrefix(name, "x-ignore-") { // the policy has not checked these
			h.Set(name, value)
		}
	}
	return h, nil
}

// taggingHeader returns the tags of an XML document as the header x-amz-tagging.
func taggingHeader(document string) (name, value string, err error) {
	var tagging struct {
		XMLName xml.Name `xml:"Tagging"`
		Tags    []struct {
			Key   string `xml:"Key"`
			Value string `xml:"Value"`
		} `xml:"TagSet>Tag"`
	}
	if xml.Unmarshal([]byte(document), &tagging) != nil {
		return "", "", s3api.ErrMalformedXML
	}
	tags := url.Values{}
	for _, t := range tagging.Tags {
		tags.Add(t.Key, t.Value)
	}
	return "x-amz-tagging", tags.Encode(), nil
}

// respond turns S3's answer to a PutObject into that to a form.
func (f *form) respond(x *serve.Exchange) error {
	if x.Status == http.StatusNotModified { // some stores answer an unmet condition so
		return s3api.ErrPreconditionFailed
	}
	etag := ""
	kept := x.Header[:0]
	for _, field := range x.Header {
		switch field.Name {
		case "ETag":
			etag = field.Value
		case "Content-Length", "Content-Type":
			continue
		}
		kept = append(kept, field)
	}
	link := strings.TrimSuffix(location(&x.Request), "/") + "/" + (&url.URL{Path: x.Event.Key.Name}).EscapedPath()
	status, text := http.StatusNoContent, ""
	switch f.fields["success_action_status"] {
	case "200":
		status = http.StatusOK
	case "201":
		status = http.StatusCreated
		text = xml.Header + "<PostResponse><Location>" + s3api.EscapeXML(link) +
			"</Location><Bucket>" + s3api.EscapeXML(x.Bucket.Bucket) +
			"</Bucket><Key>" + s3api.EscapeXML(x.Event.Key.Name) +
			"</Key><ETag>" + s3api.EscapeXML(etag) + "</ETag></PostResponse>"
		kept = append(kept, object.Field{Name: "Content-Type", Value: "application/xml"})
	}
	if to := f.redirect(x.Bucket.Bucket, x.Event.Key.Name, etag); to != "" {
		link, status, text = to, http.StatusSeeOther, ""
	}
	if status != http.StatusNoContent {
		kept = append(kept, object.Field{Name: "Content-Length", Value: strconv.Itoa(len(text))})
	}
	kept = append(kept, object.Field{Name: "Location", Value: link})
	x.Respond(status, text, kept...)
	return nil
}

// redirect returns the page that the browser opens next; "" for none. As in S3, a URL that cannot be read counts as
// none.
func (f *form) redirect(bucket, key, etag string) string {
	text := f.fields["success_action_redirect"]
	if text == "" {
		text = f.fields["redirect"]
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return ""
	}
	added := "bucket=" + url.QueryEscape(bucket) + "&key=" + url.QueryEscape(key) + "&etag=" + url.QueryEscape(etag)
	if u.RawQuery != "" {
		added = u.RawQuery + "&" + added
	}
	u.RawQuery = added
	return u.String()
}
