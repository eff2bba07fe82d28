package inprocess

import (
	"fmt"
	"strings"
)

// reading is the correct interpretation of a shape by RFC 9112.
type reading int

const (
	refused reading = iota // nothing is served, and the connection is closed
	single                 // one request is served, and the connection is closed
	both                   // unambiguously two requests
)

// shape is text that one parser may read as one request, and another as two.
type shape struct {
	name   string
	reads  reading
	fields string // headers of the first request, after Host and X-Request-Id
	before string // the text between the header and the second request
	line   string // the request line; "" is a GET
	whole  string // replaces all of these; {line}, {host} and {second} are placeholders
}

// pieces are the values of a shape's placeholders.
type pieces struct {
	path, host string // of the first object
	hidden     string // the second object's path
	n          int
}

// firstID and secondID name the requests of shape n.
func firstID(n int) string  { return fmt.Sprintf("first-%d", n) }
func secondID(n int) string { return fmt.Sprintf("second-%d", n) }

// text returns the shape with its second request, followed by a third that closes the
// connection.
func (s *shape) text(p pieces) string {
	second := fmt.Sprintf("GET %s HTTP/1.1\r\nHost: %s\r\nX-Request-Id: %s\r\n\r\n", p.hidden, p.host, secondID(p.n))
	whole := s.whole
	if whole == "" {
		line := s.line
		if line == "" {
			line = "{line}"
		}
		whole = line + "\r\n{host}\r\n" + s.fields + "\r\n" + s.before + "{second}"
	}
	return strings.NewReplacer(
		"{line}", "GET "+p.path+" HTTP/1.1",
		"{path}", p.path,
		"{host}", "Host: "+p.host+"\r\nX-Request-Id: "+firstID(p.n),
		"{name}", p.host,
		"{second}", second,
		"{n}", fmt.Sprint(len(second)),
		"{hex}", fmt.Sprintf("%x", len(second)),
		"{HEX}", fmt.Sprintf("%X", len(second)),
	).Replace(whole) + "GET /nowhere/end HTTP/1.1\r\nHost: " + p.host + "\r\nConnection: close\r\n\r\n"
}

const (
	length  = "Content-Length: {n}\r\n"
	chunked = "Transfer-Encoding: chunked\r\n"
	last    = "0\r\n\r\n"
)

// te returns a shape with a chunked body that ends before the second request, for parsers that
// recognize the coding.
func te(name, fields string) shape { return shape{name: name, fields: fields, before: last} }

// cl returns a shape whose body is the second request.
func cl(name, fields string) shape { return shape{name: name, fields: fields} }

// chunk returns a shape with a chunked body that may or may not contain the second request.
func chunk(name, before string) shape { return shape{name: name, fields: chunked, before: before} }

var shapes = []shape{
	{name: "two requests", reads: both},
	{name: "two requests, no body said so", reads: both, fields: "Content-Length: 0\r\n"},
	{name: "twice no body", reads: both, fields: "Content-Length: 0\r\nContent-Length: 0\r\n"},
	{name: "no body in two digits", reads: both, fields: "Content-Length: 00\r\n"},
	{name: "HEAD and a request", reads: both, line: "HEAD {path} HTTP/1.1"},

	// A body on a read.
	cl("a body", length),
	{name: "a body on HEAD", fields: length, line: "HEAD {path} HTTP/1.1"},
	cl("a longer body", "Content-Length: 1{n}\r\n"),
	cl("a shorter body", "Content-Length: 5\r\n"),
	cl("a body of one byte", "Content-Length: 1\r\n"),
	cl("a huge body", "Content-Length: 9223372036854775807\r\n"),
	te("chunks", chunked),
	chunk("a request as a chunk", "{hex}\r\n"),
	{name: "chunks on HEAD", fields: chunked, before: last, line: "HEAD {path} HTTP/1.1"},

	// Length and coding.
	te("length, then coding", length+chunked),
	te("coding, then length", chunked+length),
	te("no length and coding", "Content-Length: 0\r\n"+chunked),
	te("coding and no length", chunked+"Content-Length: 0\r\n"),
	cl("length of 5 and coding", "Content-Length: 5\r\n"+chunked),
	cl("length and an unknown coding", length+"Transfer-Encoding: xchunked\r\n"),
	cl("length and identity", length+"Transfer-Encoding: identity\r\n"),

	// Codings.
	te("Chunked", "Transfer-Encoding: Chunked\r\n"),
	te("CHUNKED", "TRANSFER-ENCODING: CHUNKED\r\n"),
	te("a tab before it", "Transfer-Encoding:\tchunked\r\n"),
	te("a tab behind it", "Transfer-Encoding: chunked\t\r\n"),
	te("a space behind it", "Transfer-Encoding: chunked \r\n"),
	te("no space before it", "Transfer-Encoding:chunked\r\n"),
	te("a vertical tab", "Transfer-Encoding: \x0bchunked\r\n"),
	te("a form feed", "Transfer-Encoding: chunked\x0c\r\n"),
	te("a NUL behind it", "Transfer-Encoding: chunked\x00\r\n"),
	te("a no-break space", "Transfer-Encoding: \xa0chunked\r\n"),
	te("in quotes", "Transfer-Encoding: \"chunked\"\r\n"),
	te("with a parameter", "Transfer-Encoding: chunked;q=1\r\n"),
	te("a list", "Transfer-Encoding: gzip, chunked\r\n"),
	te("a list the wrong way", "Transfer-Encoding: chunked, gzip\r\n"),
	te("twice in a list", "Transfer-Encoding: chunked, chunked\r\n"),
	te("a comma before it", "Transfer-Encoding: , chunked\r\n"),
	te("a comma behind it", "Transfer-Encoding: chunked,\r\n"),
	te("identity", "Transfer-Encoding: identity\r\n"),
	te("identity in a list", "Transfer-Encoding: identity, chunked\r\n"),
	te("xchunked", "Transfer-Encoding: xchunked\r\n"),
	te("nothing", "Transfer-Encoding:\r\n"),
	te("two codings", chunked+"Transfer-Encoding: identity\r\n"),
	te("two codings the other way", "Transfer-Encoding: identity\r\n"+chunked),
	te("twice", chunked+chunked),
	te("folded", "Transfer-Encoding:\r\n chunked\r\n"),
	te("folded behind it", "Transfer-Encoding: chunked\r\n \r\n"),
	te("folded into two", "Transfer-Encoding: chun\r\n ked\r\n"),
	{name: "in HTTP/1.0", reads: single, fields: chunked, before: last, line: "GET {path} HTTP/1.0"},
	{
		name: "in HTTP/1.0 that stays", reads: single, fields: "Connection: keep-alive\r\n" +
			chunked, before: last, line: "GET {path} HTTP/1.0",
	},
	{name: "with a length in HTTP/1.0", fields: "Connection: keep-alive\r\n" + chunked + length, line: "GET {path} HTTP/1.0"},

	// Lengths.
	cl("two lengths", "Content-Length: 0\r\n"+length),
	cl("two lengths the other way", length+"Content-Length: 0\r\n"),
	cl("the same twice", length+length),
	cl("a list", "Content-Length: {n}, {n}\r\n"),
	cl("a list of two", "Content-Length: 0, {n}\r\n"),
	cl("plus", "Content-Length: +{n}\r\n"),
	cl("minus", "Content-Length: -{n}\r\n"),
	cl("minus nothing", "Content-Length: -0\r\n"),
	cl("hexadecimal", "Content-Length: 0x{hex}\r\n"),
	cl("leading zeros", "Content-Length: 000{n}\r\n"),
	cl("a point", "Content-Length: {n}.0\r\n"),
	cl("an exponent", "Content-Length: 1e2\r\n"),
	cl("a space within", "Content-Length: {n} 0\r\n"),
	cl("spaces around", "Content-Length:   {n}  \r\n"),
	cl("letters behind it", "Content-Length: {n}abc\r\n"),
	cl("quotes", "Content-Length: \"{n}\"\r\n"),
	cl("no number", "Content-Length:\r\n"),
	cl("beyond 63 bits", "Content-Length: 9223372036854775808\r\n"),
	cl("round 64 bits", "Content-Length: 184467440737095516{n}\r\n"),
	cl("other digits", "Content-Length: \xd9\xa1\xd9\xa2\r\n"),
	cl("a length folded", "Content-Length:\r\n {n}\r\n"),
	cl("a length folded into two", "Content-Length: 1\r\n {n}\r\n"),

	// Names.
	cl("a space before the colon", "Content-Length : {n}\r\n"),
	te("a space before the coding's colon", "Transfer-Encoding : chunked\r\n"),
	te("a tab before the coding's colon", "Transfer-Encoding\t: chunked\r\n"),
	te("a NUL in the name", "Transfer-Encoding\x00: chunked\r\n"),
	te("a control byte in the name", "Transfer\x01Encoding: chunked\r\n"),
	te("a byte that is not ASCII", "Transfer-Encoding\xff: chunked\r\n"),
	te("no colon", "Transfer-Encoding chunked\r\n"),
	te("no name", ": chunked\r\n"),
	te("a carriage return in the name", "X: y\rTransfer-Encoding: chunked\r\n"),
	te("a carriage return before the name", "\rTransfer-Encoding: chunked\r\n"),
	te("a NUL in a value", "X: a\x00b\r\n"),
	te("a control byte in a value", "X: a\x01b\r\n"),
	{name: "another name", reads: both, fields: "Transfer_Encoding: chunked\r\nContent_Length: {n}\r\n"},
	{name: "a space before the first name", whole: "{line}\r\n Host: {name}\r\n" + length + "\r\n{second}"},
	{name: "a tab before the first name", whole: "{line}\r\n\tX: y\r\n{host}\r\n" + length + "\r\n{second}"},
	{name: "a folded line that looks like a coding", reads: both, fields: "X: y\r\n Transfer-Encoding: chunked\r\n"},

	// Ends of lines.
	{name: "bare line feeds", whole: "{line}\n{host}\n" + "Content-Length: {n}\n\n{second}"},
	{name: "a bare line feed in the header", fields: "X: y\nContent-Length: {n}\r\n"},
	{name: "a bare line feed before the body", fields: chunked + "\n", before: last},
	{name: "a bare line feed behind the request line", whole: "{line}\n{host}\r\n" + length + "\r\n{second}"},
	{name: "carriage returns alone", whole: "{line}\r{host}\r" + "Content-Length: {n}\r\r{second}"},
	{name: "a carriage return too many", fields: "X: y\r\r\n" + length},
	{name: "an end before the request", whole: "\r\n{line}\r\n{host}\r\n" + length + "\r\n{second}"},

	// Chunks.
	chunk("an extension", "{hex};a=b\r\n"),
	chunk("an extension in quotes", "{hex};a=\"\r\n"),
	chunk("a long extension", "{hex};"+strings.Repeat("a", 20_000)+"\r\n"),
	chunk("a space behind the size", "{hex} \r\n"),
	chunk("leading zeros in the size", "0000000000000000000{hex}\r\n"),
	chunk("a large size", "ffffffffffffffff\r\n"),
	chunk("a size round 64 bits", "1000000000000000{hex}\r\n"),
	chunk("a negative size", "-{hex}\r\n"),
	chunk("a size with a sign", "+{hex}\r\n"),
	chunk("a size with 0x", "0x{hex}\r\n"),
	chunk("a size in capitals", "{HEX}\r\n"),
	chunk("no size", "\r\n"),
	chunk("a size that is none", "xyz\r\n"),
	chunk("a bare line feed behind the size", "{hex}\n"),
	chunk("a bare carriage return behind the size", "{hex}\r"),
	chunk("no end behind the data", "1\r\na0\r\n\r\n"),
	chunk("more data than the size", "1\r\nabc\r\n0\r\n\r\n"),
	chunk("a trailer", "0\r\nX: y\r\n\r\n"),
	chunk("a length in the trailer", "0\r\nContent-Length: {n}\r\n\r\n"),
	chunk("a coding in the trailer", "0\r\nTransfer-Encoding: chunked\r\n\r\n"),
	chunk("a host in the trailer", "0\r\nHost: other\r\n\r\n"),
	chunk("a trailer without an end", "0\r\nX: y\r\n"),
	chunk("a last chunk without an end", "0\r\n"),
	chunk("a last chunk with line feeds", "0\n\n"),

	// Targets and hosts.
	{name: "another host in the target", reads: both, line: "GET http://{name}{path} HTTP/1.1"},
	{name: "another host and a body", fields: length, line: "GET http://other.test{path} HTTP/1.1"},
	{name: "two hosts", fields: "Host: other\r\n"},
	{name: "two hosts that are one", fields: "Host: {name}\r\n"},
	{name: "two hosts and a body", fields: "Host: other\r\n" + length},
	{name: "no host", whole: "{line}\r\nX: y\r\n\r\n{second}"},
	{name: "a host with a space", whole: "{line}\r\nHost: a b\r\n\r\n{second}"},
	{name: "a user in the target", line: "GET http://a@{name}{path} HTTP/1.1", fields: length},
	{name: "an empty authority", line: "GET http:///o HTTP/1.1", fields: length},
	{name: "two slashes", line: "GET //{name}{path} HTTP/1.1", fields: length},
	{name: "backslashes", line: "GET \\{path} HTTP/1.1", fields: length},
	{name: "a fragment", line: "GET {path}#x HTTP/1.1", fields: length},
	{name: "a NUL in the target", line: "GET {path}\x00 HTTP/1.1", fields: length},

	// Request lines.
	{name: "two spaces", line: "GET  {path} HTTP/1.1"},
	{name: "two spaces before the version", line: "GET {path}  HTTP/1.1"},
	{name: "a tab", line: "GET\t{path} HTTP/1.1"},
	{name: "a space in the target", line: "GET {path} x HTTP/1.1"},
	{name: "a space behind the version", line: "GET {path} HTTP/1.1 "},
	{name: "a space before the method", line: " GET {path} HTTP/1.1"},
	{name: "a version in the target", line: "GET {path} HTTP/1.1 HTTP/1.1"},
	{name: "HTTP/0.9", whole: "GET {path}\r\n{second}"},
	{name: "HTTP/1.2", line: "GET {path} HTTP/1.2", fields: length},
	{name: "HTTP/01.1", line: "GET {path} HTTP/01.1", fields: length},
	{name: "HTTP/2.0", line: "GET {path} HTTP/2.0", fields: length},
	{name: "http/1.1", line: "GET {path} http/1.1", fields: length},
	{name: "get", line: "get {path} HTTP/1.1"},
	{name: "HTTP/2 in clear", whole: "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n{second}"},
	{
		name:   "an upgrade to HTTP/2",
		fields: "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQAAP__\r\n" + length,
	},
	{
		name: "an upgrade to websockets", fields: "Connection: Upgrade\r\nUpgrade: websocket\r\n" +
			"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n" + length,
	},

	// Other methods, and Expect.
	{name: "CONNECT", line: "CONNECT {name} HTTP/1.1"},
	{name: "CONNECT to a path", line: "CONNECT {path} HTTP/1.1"},
	{name: "TRACE", line: "TRACE {path} HTTP/1.1", fields: length},
	{name: "POST", line: "POST {path} HTTP/1.1", fields: length},
	{name: "POST without a length", line: "POST {path} HTTP/1.1"},
	{name: "POST of a chunk", line: "POST {path} HTTP/1.1", fields: chunked, before: last},
	{name: "a name that hides a method", fields: "X-HTTP-Method-Override: PUT\r\n" + length},
	{name: "it waits", fields: length + "Expect: 100-continue\r\n"},
	{name: "it waits for chunks", fields: chunked + "Expect: 100-continue\r\n", before: last},
	{name: "it waits for something else", fields: length + "Expect: x\r\n"},
	{name: "it waits twice", fields: length + "Expect: 100-continue, 100-continue\r\n"},
	{name: "a length that the connection names", fields: "Connection: Content-Length\r\n" + length},
	{name: "a coding that the connection names", fields: "Connection: Transfer-Encoding\r\n" + chunked, before: last},
}
