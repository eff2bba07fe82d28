package hub

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

const (
	maxMessageBytes = 512
	// warnEvery is the least time between two log messages that say that the Hub refuses the node's token.
	warnEvery = time.Minute
)

// errorOf returns the error for a response with an unexpected status. The error is a *hubname.Refusal, which the node
// caches, only if the response clearly comes from the Hub. A bare 403 or 404, or a web page, may come from a proxy or a
// firewall, and must not replace the cached commit of a branch.
func (h *Hub) errorOf(res *http.Response) error {
	status, isOfHub := res.StatusCode, h.isHub(res.Request.URL)
	code, message := printable(res.Header.Get("X-Error-Code")), printable(res.Header.Get("X-Error-Message"))
	isPage := strings.HasPrefix(res.Header.Get("Content-Type"), "text/html") && code+message == ""
	if status == http.StatusTooManyRequests {
		return tooMany(retryAfter(res.Header))
	}
	isClientError := status >= http.StatusBadRequest && status < http.StatusInternalServerError
	if isOfHub && !isPage && isClientError {
		switch {
		case refusesToken(res):
			h.warnOfToken(message)
			return &object.OriginError{Status: http.StatusBadGateway, Message: "The Hub refuses huggingface.token."}
		case status == http.StatusUnauthorized:
			// The Hub hides from anonymous clients whether a repository exists, so a 401 without a code is reported as
			// a missing repository.
			return &hubname.Refusal{Status: status, Code: cmp.Or(code, hubname.RepoNotFound), Message: message}
		case code != "" || message != "":
			return &hubname.Refusal{Status: status, Code: code, Message: message}
		}
	}
	return &object.OriginError{
		Status: http.StatusBadGateway, Message: fmt.Sprintf("%s answers with %d.", res.Request.URL.Host, status),
	}
}

// refusesToken reports whether a response says that the request's token is invalid.
func refusesToken(res *http.Response) bool {
	return res.StatusCode == http.StatusUnauthorized && res.Request.Header.Get("Authorization") != "" &&
		(res.Header.Get("X-Error-Code") == "" || strings.HasPrefix(res.Header.Get("X-Error-Message"), "Invalid cred"))
}

// printable shortens a field's value, and drops the characters that are not printable ASCII.
func printable(value string) string {
	return strings.Map(func(c rune) rune {
		if c < ' ' || c > '~' {
			return -1
		}
		return c
	}, value[:min(len(value), maxMessageBytes)])
}

// resetTime finds the seconds until the Hub's limit is reset, in a field such as RateLimit: "api";r=0;t=55.
var resetTime = regexp.MustCompile(`;\s*t=(\d+)`)

// retryAfter returns how many seconds a 429 response asks the node to wait, up to an hour. It returns 0 if the response
// gives no such number.
func retryAfter(h http.Header) int {
	text := h.Get("Retry-After")
	if found := resetTime.FindStringSubmatch(h.Get("Ratelimit")); text == "" && found != nil {
		text = found[1]
	}
	seconds, _ := strconv.Atoi(text) // if Retry-After is a date, seconds is 0
	return min(max(seconds, 0), 3600)
}

// warnOfToken logs that the Hub refuses the token. The problem would otherwise go unnoticed, because the node keeps
// serving stale commits.
func (h *Hub) warnOfToken(message string) {
	now, last := h.o.Now().UnixNano(), h.warned.Load()
	if (last == 0 || now-last >= int64(warnEvery)) && h.warned.CompareAndSwap(last, now) {
		h.o.Log.Error("the Hub refuses this node's token: nothing new can be read from it",
			"message", strings.ReplaceAll(message, h.o.Token, "***"), "cure", "correct huggingface.token")
	}
}
