package graphql

import (
	"encoding/json"
	"mime"
	"net/http"
	"strconv"
	"strings"

	gql "github.com/graph-gophers/graphql-go"
	gqlerrors "github.com/graph-gophers/graphql-go/errors"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// The media types of answers.
const (
	jsonType     = "application/json"
	responseType = "application/graphql-response+json"
	streamType   = "text/event-stream"
)

// answer is the encoded response to an operation.
type answer struct {
	json    []byte
	hasData bool
	errors  queryErrors
	// refusal is set if the operation has failed for a reason that HTTP has a status for, such as a rate limit.
	refusal *s3api.Error
}

func newAnswer(r *gql.Response) *answer {
	text, _ := json.Marshal(r) // the library has encoded the data, and errors are plain values
	return &answer{json: text, hasData: r.Data != nil, errors: r.Errors}
}

// failure is an error of a field or of an operation, with the code and the status that the S3 API has for it.
type failure struct{ s3 *s3api.Error }

func (f failure) Error() string { return f.s3.Message }

// Extensions are added to the error in the answer.
func (f failure) Extensions() map[string]any {
	return map[string]any{"code": f.s3.Code, "status": f.s3.Status}
}

// errorsOf returns the errors of an operation that has failed as a whole.
func errorsOf(p *s3api.Error) []*gqlerrors.QueryError {
	return []*gqlerrors.QueryError{{Message: p.Message, Extensions: failure{p}.Extensions()}}
}

// The bounds on the errors about an invalid query, which repeat parts of it.
const (
	maxErrors       = 3
	maxMessageBytes = 200
)

// shortened returns the first errors, with the beginnings of their messages.
func shortened(all []*gqlerrors.QueryError) []*gqlerrors.QueryError {
	first := make([]*gqlerrors.QueryError, min(len(all), maxErrors))
	for i := range first {
		e := all[i]
		first[i] = &gqlerrors.QueryError{
			Message:   strings.ToValidUTF8(e.Message[:min(len(e.Message), maxMessageBytes)], ""),
			Locations: e.Locations[:min(len(e.Locations), 2)], Extensions: e.Extensions,
		}
	}
	return first
}

// accepted returns the media type for the answer: the one that the client prefers, and otherwise application/json.
func accepted(r *serve.Request) string {
	best, bestWeight := jsonType, 0.0
	for item := range strings.SplitSeq(r.List("Accept"), ",") {
		name, parameters, _ := mime.ParseMediaType(item) // the name of a malformed item matches no type
		weight, err := strconv.ParseFloat(parameters["q"], 64)
		if err != nil {
			weight = 1
		}
		if (name == jsonType || name == responseType || name == streamType) && weight > bestWeight {
			best, bestWeight = name, weight
		}
	}
	return best
}

// refuse answers with an error that has its own status.
func refuse(x *serve.Exchange, p *s3api.Error) {
	a := newAnswer(&gql.Response{Errors: errorsOf(p)})
	a.refusal = p
	respond(x, a)
}

// respond makes an answer the response (GraphQL over HTTP, "Status Codes"). A client that asks for a stream gets the
// two events of graphql-sse for a single result.
func respond(x *serve.Exchange, a *answer) {
	status, mediaType, text := http.StatusOK, accepted(&x.Request), a.json
	var header []object.Field
	switch p := a.refusal; {
	case p != nil:
		status, x.Event.Failure, header = p.Status, p.Code, append(header, p.Header...)
		if p.RetryAfter > 0 {
			header = append(header, object.Field{Name: "Retry-After", Value: strconv.Itoa(p.RetryAfter)})
		}
		if mediaType == streamType {
			mediaType = jsonType
		}
	case mediaType == streamType:
		text = append(nextEvent(text), completeEvent...)
	case mediaType == responseType && !a.hasData:
		status = http.StatusBadRequest
	}
	header = append(header, headerFor(mediaType)...)
	header = append(header, object.Field{Name: "Content-Length", Value: strconv.Itoa(len(text))})
	if x.Request.Method == http.MethodHead {
		x.Respond(status, "", header...)
		return
	}
	x.Respond(status, string(text), header...)
}

func headerFor(mediaType string) []object.Field {
	return []object.Field{
		{Name: "Content-Type", Value: mediaType + "; charset=utf-8"},
		{Name: "Cache-Control", Value: "private, no-store"},
		{Name: "X-Content-Type-Options", Value: "nosniff"},
	}
}

// completeEvent ends an operation in the protocol of graphql-sse.
const completeEvent = "event: complete\ndata:\n\n"

// nextEvent returns the event of graphql-sse for one result.
func nextEvent(result []byte) []byte {
	return append(append([]byte("event: next\ndata: "), result...), "\n\n"...)
}
