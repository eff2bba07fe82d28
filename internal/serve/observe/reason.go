package observe

import (
	"cmp"
	"errors"
	"net/http"
	"regexp"
	"strconv"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// maxTextBytes limits a message from S3.
const maxTextBytes = 1024

func shortened(text string) string { return text[:min(len(text), maxTextBytes)] }

// reasonOf says in a word why a request was refused or needed S3. It is empty for a hit and for an accepted write.
func reasonOf(e *serve.Event) string {
	switch {
	case e.Denied != "":
		return e.Denied
	case e.Status >= http.StatusBadRequest:
		return reasonOfError(e)
	case e.Forwarded && !serve.IsWrite(e.Method):
		return "not_storable"
	case !e.Cached:
		return ""
	case e.Outcome != object.Hit:
		return reasonOfMiss(e)
	case e.AskedPermission:
		return "permission"
	}
	return ""
}

func reasonOfMiss(e *serve.Event) string {
	switch {
	case e.Outcome == object.Bypass:
		return "not_storable"
	case e.Changed:
		return "changed"
	case e.Requested:
		return "requested"
	case e.Outcome != object.Miss:
		return "not_fresh"
	}
	return "uncached"
}

// reasonsOfStatuses explains the node's own error responses.
var reasonsOfStatuses = map[int]string{
	http.StatusForbidden: "forbidden", http.StatusNotFound: "missing", http.StatusMethodNotAllowed: "method",
	http.StatusPreconditionFailed: "condition", http.StatusRequestedRangeNotSatisfiable: "range",
	http.StatusTooManyRequests: "rate_limit", s3api.StatusClientGone: "client_left",
	http.StatusNotImplemented: "unsupported", http.StatusServiceUnavailable: "unavailable",
	http.StatusGatewayTimeout: "timeout",
}

func reasonOfError(e *serve.Event) string {
	fromS3, isFromS3 := errors.AsType[*object.OriginError](e.Refusal)
	switch {
	case e.NotCached:
		return "only_if_cached"
	case isFromS3 && fromS3.Unsent:
		return "s3_spared"
	case isFromS3 && fromS3.Temporary() && !aboutCredentials.MatchString(fromS3.Code):
		return "s3_failed"
	case isFromS3 && e.Status != http.StatusNotFound:
		return "s3_refused"
	case e.Status < http.StatusInternalServerError:
		return cmp.Or(reasonsOfStatuses[e.Status], "bad_request")
	}
	return cmp.Or(reasonsOfStatuses[e.Status], "failed")
}

// neededS3 reports whether a read has sent or shared a request to S3, or has started one in the background.
func neededS3(e *serve.Event) bool {
	if e.Cached {
		return e.Outcome != object.Hit || e.AskedPermission
	}
	fromS3, isFromS3 := errors.AsType[*object.OriginError](e.Refusal)
	return isFromS3 && e.ReadFailed && fromS3.Remembered <= 0 && !fromS3.Unsent
}

var (
	// aboutCredentials matches the codes of errors whose messages may quote credentials.
	aboutCredentials = regexp.MustCompile(`Token|Signature|Authorization|AccessKey|Credential`)
	// likeASecret matches secret keys, signatures and tokens.
	likeASecret = regexp.MustCompile(`[A-Za-z0-9+/=%]{40,}|eyJ[\w.-]+`)
)

// errorOfS3 returns the code and the message with which S3 has refused a request; "" if it has not.
func errorOfS3(e *serve.Event) string {
	fromS3, isFromS3 := errors.AsType[*object.OriginError](e.Refusal)
	if !isFromS3 || e.Failure == "NoSuchKey" {
		return ""
	}
	code := shortened(cmp.Or(fromS3.Code, strconv.Itoa(fromS3.Status)))
	if aboutCredentials.MatchString(code) {
		return code
	}
	return code + ": " + shortened(likeASecret.ReplaceAllString(fromS3.Message, "***"))
}
