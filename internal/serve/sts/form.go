package sts

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/sigv4"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

const (
	withWebIdentity = "AssumeRoleWithWebIdentity"
	namespace       = `xmlns="https://sts.amazonaws.com/doc/2011-06-15/"`
	// maxFormBytes limits the body. It has room for the longest JWT.
	maxFormBytes = 32 << 10
	// The bounds of DurationSeconds are 15 minutes, as at STS, and seven days, which clients of MinIO ask for.
	minSeconds, maxSeconds = 900, 7 * 24 * 3600
)

// forms is the protocol of AWS_ENDPOINT_URL_STS.
func forms() protocol {
	return protocol{
		method: http.MethodPost, contentType: "text/xml", read: readForm, success: resultXML, failure: errorXML,
	}
}

// readForm reads the parameters from the body and from the query, because SDKs differ in where they send them.
func readForm(x *serve.Exchange) (request, *refusal) {
	var body []byte
	var err error
	if r := &x.Request; r.BodyBytes != 0 && r.BodyBytes <= maxFormBytes {
		body, err = readStart(r, maxFormBytes+1)
	}
	switch {
	case err != nil:
		return request{}, invalid("IncompleteBody", "The body is incomplete.")
	case x.Request.BodyBytes > maxFormBytes, len(body) > maxFormBytes:
		message := fmt.Sprintf("The body has more than %d bytes.", maxFormBytes)
		return request{}, &refusal{http.StatusRequestEntityTooLarge, "RequestEntityTooLarge", message, badRequest}
	}
	x.KeepAlive = true
	wanted, refused := parseForm(x.Target.Query + "&" + string(body))
	wanted.body = body
	return wanted, refused
}

// readStart reads at most limit bytes of a request's body. It allocates their room at once if the length is known,
// because a buffer that grows takes twice as much for each of a crowd of stalled clients.
func readStart(r *serve.Request, limit int64) ([]byte, error) {
	start := bytes.NewBuffer(make([]byte, 0, min(max(r.BodyBytes, 0), limit)+bytes.MinRead))
	_, err := start.ReadFrom(io.LimitReader(r.Body, limit))
	return start.Bytes(), err
}

func parseForm(text string) (wanted request, refused *refusal) {
	form, err := url.ParseQuery(text)
	if err != nil {
		return request{}, invalid("MalformedQueryString", "The parameters are not a URL-encoded form.")
	}
	for _, values := range form {
		if len(values) > 1 {
			return request{}, invalid("ValidationError", "A parameter occurs more than once.")
		}
	}
	switch form.Get("Action") {
	case assumeRole:
		wanted.role = form
	case withWebIdentity:
		wanted.token, refused = webIdentityOf(form)
	default:
		refused = invalid("InvalidAction", "Action must be "+withWebIdentity+" or "+assumeRole+".")
	}
	if refused != nil || !form.Has("DurationSeconds") {
		return wanted, refused
	}
	seconds, err := strconv.Atoi(form.Get("DurationSeconds"))
	if err != nil || seconds < minSeconds || seconds > maxSeconds {
		message := fmt.Sprintf("DurationSeconds must be between %d and %d.", minSeconds, maxSeconds)
		return request{}, invalid("ValidationError", message)
	}
	wanted.atMost = time.Duration(seconds) * time.Second
	return wanted, nil
}

// webIdentityOf returns the token. It ignores the role and the session's name: the claims decide about all rights.
func webIdentityOf(form url.Values) (string, *refusal) {
	for name := range form {
		if strings.HasPrefix(name, "Policy") && form.Get(name) != "" { // the client would rely on its restrictions
			return "", invalid("ValidationError", "Session policies are not supported for tokens.")
		}
	}
	token := trimToken(form.Get("WebIdentityToken"))
	if token == "" {
		return "", noToken("WebIdentityToken must have the token.")
	}
	return token, nil
}

func resultXML(s *sigv4.Session, who *authn.Identity, requestID string) string {
	credentials := element("AccessKeyId", s.AccessKey) + element("SecretAccessKey", s.Secret) +
		element("SessionToken", s.Token) + element("Expiration", expiration(s))
	action, about := assumeRole, ""
	if who.Assumed == nil {
		action = withWebIdentity
		about = element("SubjectFromWebIdentityToken", who.Subject) + element("Provider", who.Issuer)
	}
	return "<" + action + "Response " + namespace + "><" + action + "Result>" +
		"<Credentials>" + credentials + "</Credentials>" + about +
		"</" + action + "Result><ResponseMetadata>" + element("RequestId", requestID) + "</ResponseMetadata>" +
		"</" + action + "Response>"
}

func errorXML(r *refusal, requestID string) string {
	side := "Sender"
	if r.status >= http.StatusInternalServerError {
		side = "Receiver"
	}
	return "<ErrorResponse " + namespace + "><Error>" + element("Type", side) + element("Code", r.code) +
		element("Message", r.message) + "</Error>" + element("RequestId", requestID) + "</ErrorResponse>"
}

func element(name, text string) string {
	return "<" + name + ">" + s3api.EscapeXML(text) + "</" + name + ">"
}
