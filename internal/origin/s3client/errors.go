package s3client

import (
	"bytes"
	"compress/gzip"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"rookery/internal/object"
	"rookery/internal/origin/roundtrip"
)

// maxErrorBytes is how much of an error document is read.
const maxErrorBytes = 64 << 10

// refusal converts S3's error response into an error, and returns nil for a 2xx. It reads an error's body to the end,
// so that the connection can be reused. The error for a redirect also wraps object.ErrBroken: the sender has already
// followed all permitted redirects, so a redirect that gets here cannot be followed.
func (k *responseChecker) refusal(res *response) error {
	if res.StatusCode >= 200 && res.StatusCode < 300 {
		k.standing.works()
		return nil
	}
	refused, document := k.readRefusal(res)
	switch f := k.standing.advisor.ofTable(refused, res.Header); {
	case f != nil && f.refusesNode:
		return k.standing.refuse(f, refused.Code)
	case res.StatusCode < 400:
		k.standing.doubt(WrongBucket)
		refused.Message = elsewhereMessage(res.Header, document.Endpoint)
		return fmt.Errorf("%w: %w", refused, object.ErrBroken)
	case f != nil:
		k.standing.accept()
		k.standing.doubt(f.Cause)
	case refused.Code != "" && refused.Status < 500:
		k.standing.accept()
	}
	return refused
}

// readRefusal reads an error response to its end, and parses it. The document is empty if the body has no XML error
// document.
func (k *responseChecker) readRefusal(res *response) (*object.OriginError, errorDocument) {
	refused := &object.OriginError{
		Status:  res.StatusCode,
		Message: http.StatusText(res.StatusCode),
	}
	if value := res.Header.Get("Retry-After"); value != "" {
		refused.RetryAfter = retryAfter(value, k.now())
	}
	if res.Header.Get("X-Amz-Delete-Marker") == "true" {
		refused.DeleteMarker, refused.LastModified = true, lastModified(res.Header)
		if version := res.Header.Get("X-Amz-Version-Id"); !hasControl(version) {
			refused.Version = version
		}
	}
	if res.Body == http.NoBody {
		return refused, errorDocument{}
	}
	var document errorDocument
	text, err := readError(res)
	if err == nil && xml.Unmarshal(text, &document) == nil {
		refused.Code, refused.Message = document.Code, document.Message
		refused.Details = document.details(isAboutRequest)
	}
	return refused, document
}

// refusalInSDK returns the error response in an error of the SDK, and its header. It returns nil if there is none, or
// if the response is that of a source of credentials, such as STS.
func refusalInSDK(err error) (*object.OriginError, header) {
	answer, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || answer.HTTPStatusCode() == 0 || errors.Is(err, ErrCredentials) {
		return nil, nil
	}
	refused := &object.OriginError{Status: answer.HTTPStatusCode()}
	if said, ok := errors.AsType[smithy.APIError](err); ok {
		refused.Code, refused.Message = said.ErrorCode(), said.ErrorMessage()
	}
	return refused, roundtrip.HeaderOf(answer.Response.Header)
}

// readError reads the body of an error response, and decompresses it if necessary. The node's requests accept gzip, so
// a proxy in front of S3 may have compressed the body.
func readError(res *response) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(res.Body, maxErrorBytes))
	if err != nil || res.Header.Get("Content-Encoding") != "gzip" || len(text) == 0 {
		return text, err
	}
	plain, err := gzip.NewReader(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(plain, maxErrorBytes))
}

// elsewhereMessage returns the error message for a redirect. The message tells the operator which configuration keys to
// set.
func elsewhereMessage(h header, endpoint string) string {
	return fmt.Sprintf("The bucket is elsewhere: region %q, endpoint %q, Location %q. Set s3.region and s3.endpoint.",
		h.Get(bucketRegion), endpoint, h.Get("Location"))
}

// errorDocument is the XML of an S3 error.
type errorDocument struct {
	XMLName  xml.Name `xml:"Error"`
	Code     string
	Message  string
	Endpoint string // only in a redirect
	Others   []struct {
		XMLName xml.Name
		Text    string `xml:",chardata"`
	} `xml:",any"`
}

// aboutRequest lists the elements of error documents that describe the client's request. Other elements, such as
// BucketName, AWSAccessKeyId and StringToSign, describe the node's own request to S3.
var aboutRequest = []string{
	"ActualObjectSize", "ActualPartCount", "ArgumentName", "ArgumentValue", "CalculatedDigest",
	"ClientComputedContentSHA256", "Condition",
	"Content-MD5", "ETag", "ExpectedDigest", "Header", "Key", "MaxMessageLengthBytes", "MaxSizeAllowed", "Method",
	"MinSizeAllowed", "PartNumber",
	"PartNumberRequested", "ProposedSize", "RangeRequested", "ResourceType", "S3ComputedContentSHA256", "Size",
	"TagKey", "TagValue", "UploadId", "VersionId",
}

func isAboutRequest(element string) bool { return slices.Contains(aboutRequest, element) }

func (d *errorDocument) details(isKept func(element string) bool) string {
	var b strings.Builder
	for _, e := range d.Others {
		if name := e.XMLName.Local; isKept(name) {
			b.WriteString("<" + name + ">")
			_ = xml.EscapeText(&b, []byte(e.Text)) // a strings.Builder does not fail
			b.WriteString("</" + name + ">")
		}
	}
	return b.String()
}

// errorAfter200 parses an error document that S3 has sent in the body of a 200, and returns nil for any other text.
// Such an error is equivalent to a 500 (AWS, "Why do I receive a 200 OK with an InternalError").
func errorAfter200(text []byte) error {
	var document errorDocument
	if len(text) > maxErrorBytes || xml.Unmarshal(text, &document) != nil {
		return nil
	}
	return &object.OriginError{
		Status: http.StatusInternalServerError, Code: document.Code, Message: document.Message,
		Details: document.details(isAboutRequest),
	}
}

// noName returns the error for an empty name. S3 would treat such a request as a request for the bucket.
func noName() error {
	return &object.OriginError{Status: http.StatusNotFound, Code: "NoSuchKey", Message: "No object has an empty name."}
}

// retryAfter parses Retry-After, seconds or a date (RFC 9110 §10.2.3), and returns seconds from now.
func retryAfter(v string, now time.Time) int {
	if n, ok := parseDigits(v); ok {
		return int(min(n, int64(time.Hour/time.Second)))
	}
	t, err := http.ParseTime(v)
	if err != nil {
		return 0
	}
	wait := min(time.Hour, max(0, t.Sub(now)))
	return int((wait + time.Second - 1) / time.Second)
}

// sendError returns the error for a request that got no response. The result wraps an OriginError, which clients may
// see. The text of err is appended only for logs, because it may contain addresses. err itself is not wrapped: this
// package implements its timeout by cancelling a context, so callers would mistake a timeout for their own
// cancellation.
func sendError(err error, silenced bool) error {
	failed := &object.OriginError{Status: http.StatusBadGateway, Message: "The origin could not be reached."}
	var netErr net.Error
	timedOut := errors.As(err, &netErr) && netErr.Timeout()
	if silenced || timedOut {
		failed.Status, failed.Message = http.StatusGatewayTimeout, "The origin did not answer in time."
	}
	return fmt.Errorf("%w: %s", failed, err.Error())
}
