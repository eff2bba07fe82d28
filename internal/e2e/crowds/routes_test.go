package crowds

import (
	"fmt"
	"net/http"
	"strings"
)

// route is a request that each client of a crowd begins. No client reads a response.
type route struct {
	name string
	// request is a method and a target, in which # stands for the client's number.
	request string
	header  string // lines that end with \n
	body    string
	// unsent is the number of bytes that the crowd leaves out at the end of the body. Without a body, any number leaves
	// out the end of the header.
	unsent int
	// then is sent after the request in HTTP/1.
	then     string
	isSigned bool
	via      protocol
	want     []int // statuses for a client that does not stall; nil is 200
}

const (
	formType = "Content-Type: application/x-www-form-urlencoded\n"
	jsonType = "Content-Type: application/json\n"
	partType = "Content-Type: multipart/form-data; boundary=B\n"
	upgrade  = "Connection: Upgrade\nUpgrade: websocket\nSec-WebSocket-Version: 13\n" +
		"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\nSec-WebSocket-Protocol: graphql-transport-ws\n"

	longQuery = `{"query": "{objects(first: 1000) {nodes {key}}}"}`
	pathsInfo = "POST /hf/api/models/acme/tiny/paths-info/main"
)

var (
	// The token is invalid, so an exchange gets 400. A node that has no exchange at / answers 405.
	exchange  = "Action=AssumeRoleWithWebIdentity&WebIdentityToken=" + strings.Repeat("x", 30<<10)
	exchanged = []int{http.StatusBadRequest, http.StatusMethodNotAllowed}
	noContent = []int{http.StatusNoContent}
)

var routes = []route{
	{name: "header", request: "GET /plain/small", unsent: 1},
	{name: "pipelined HEADs", request: "HEAD /plain/small", then: strings.Repeat(head, 30), header: padding},
	{name: "object from the disk", request: "GET /plain/large"},
	{name: "object through net/http", request: "GET /plain/large", header: padding},
	{name: "object with TLS", request: "GET /plain/large", via: overTLS},
	{name: "object in memory with TLS", request: "GET /plain/medium", via: overTLS},
	{name: "object with HTTP/2", request: "GET /plain/large", via: noWindow},
	{name: "object with HTTP/2 and a full socket", request: "GET /plain/large", via: fullSocket},
	{name: "object that is not cached", request: "GET /plain/uncached"},

	{name: "cached list", request: "GET /plain?list-type=2&prefix=d"},
	{name: "different lists", request: "GET /plain?list-type=2&prefix=d&start-after=#"},
	{name: "list with hide", request: "GET /hiding?list-type=2&prefix=d"},
	{name: "list with hide and HTTP/2", request: "GET /hiding?list-type=2&prefix=d&max-keys=60", via: noWindow},
	{name: "versions", request: "GET /open?versions&prefix=d", isSigned: true},
	{name: "attributes", request: "GET /plain/small?attributes", header: "X-Amz-Object-Attributes: ETag\n", via: noWindow},
	{name: "tags", request: "GET /plain/tagged?tagging"},
	{name: "buckets", request: "GET /", isSigned: true, via: noWindow},
	{name: "error", request: "GET /plain/missing", via: noWindow, want: []int{http.StatusNotFound}},

	{name: "playlist", request: "GET " + playlist},
	{name: "events", request: "GET /plain?events", header: "Accept: text/event-stream\n"},
	{name: "GraphQL request", request: "POST /plain?graphql", header: jsonType, body: longQuery + blanks(60<<10), unsent: 1},
	{name: "GraphQL response", request: "POST /plain?graphql", header: jsonType, body: longQuery},
	{name: "GraphQL with hide", request: "POST /hiding?graphql", header: jsonType, body: longQuery},
	{
		name: "GraphQL on a WebSocket", request: "GET /plain?graphql", header: upgrade, want: []int{http.StatusSwitchingProtocols},
		then: frame(`{"type": "connection_init"}`) + frame(`{"type": "subscribe", "id": "1", "payload": `+longQuery+`}`),
	},
	{name: "paths-info request", request: pathsInfo, header: jsonType, body: `{"paths": "a"}` + blanks(120<<10), unsent: 1},
	{name: "paths-info response", request: pathsInfo, header: formType, body: "paths=long"},

	{name: "exchange", request: "POST /.rookery/sts", header: formType, body: exchange, unsent: 1, want: exchanged},
	{name: "exchange at the root", request: "POST /", header: formType, body: exchange, unsent: 1, want: exchanged},
	{
		name: "exchange with HTTP/2", request: "POST /.rookery/sts", header: formType, body: exchange, unsent: 1,
		via: noWindow, want: exchanged,
	},
	{name: "upload", request: "PUT /open/new#", body: blanks(100 << 10), unsent: 1, isSigned: true},
	{name: "DeleteObjects request", request: "POST /open?delete", body: deletes(deletedNames), unsent: 20, isSigned: true},
	{name: "DeleteObjects response", request: "POST /open?delete", body: deletes(deletedNames), isSigned: true},
	{name: "fields of a form", request: "POST /open", header: partType, body: form(18<<10, 1), unsent: 100, want: noContent},
	{name: "file of a form", request: "POST /open", header: partType, body: form(1, 200<<10), unsent: 100, want: noContent},
}

// padding makes a head so long that net/http reads it.
var padding = "X-Padding: " + strings.Repeat("x", 8<<10) + "\n"

const head = "HEAD /plain/annotated HTTP/1.1\r\nHost: a\r\n\r\n"

func blanks(n int) string { return strings.Repeat(" ", n) }

// frame returns a short text message of a WebSocket's client, with a mask of zeros (RFC 6455 §5.2).
func frame(text string) string {
	return string([]byte{0x81, 0x80 | byte(len(text)), 0, 0, 0, 0}) + text
}

func deletes(names int) string {
	text := "<Delete>"
	for i := range names {
		text += "<Object><Key>gone/" + longName(i) + "</Key></Object>"
	}
	return text + "</Delete>"
}

// form returns a signed form with an ignored field and a file of these sizes.
func form(fieldBytes, fileBytes int) (text string) {
	fields := append(signedFields(), "x-ignore-me", blanks(fieldBytes), "file", blanks(fileBytes))
	for i := 0; i < len(fields); i += 2 {
		text += fmt.Sprintf("--B\r\nContent-Disposition: form-data; name=%q\r\n\r\n%s\r\n", fields[i], fields[i+1])
	}
	return text + "--B--\r\n"
}
