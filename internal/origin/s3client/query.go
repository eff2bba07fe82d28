package s3client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/object"
)

// Query gets an XML document, which is either a page of a list or the metadata of one object. The document may have at
// most object.MaxDocumentBytes.
//
// The errors are the same as for Head. An invalid or larger document gives object.ErrBroken.
func (c *Client) Query(ctx context.Context, q object.Query, call Call) (*object.Document, error) {
	if _, isDialect := c.objects.(byDialect); isDialect {
		return nil, errNoQueries()
	}
	c, err := c.of(ctx, q.Key.Bucket, call)
	if err != nil {
		return nil, err
	}
	reply := &object.Reply{Query: new(q)}
	if err := c.view.toS3(&q); err != nil {
		return nil, err
	}
	ctx, x := c.begin(ctx, kindOf(q.Operation), cmp.Or(q.Key.Name, q.List.Prefix), call)
	x.reply = reply
	if !q.IsList() || c.longTimeout <= c.timeout {
		return c.query(ctx, &q, x)
	}
	document, err := c.query(x.silence.allowLong(ctx, c.longTimeout), &q, x)
	if err != nil && x.silenced(err) {
		err = fmt.Errorf("%w: %w", object.ErrSlowList, err)
	}
	return document, err
}

// query sends a query whose names have already been translated into S3 keys, and ends its exchange.
func (c *Client) query(ctx context.Context, q *object.Query, x *exchange) (*object.Document, error) {
	res, err := c.followingRegion(ctx, func() (*http.Response, error) { return c.send(ctx, q) })
	if err != nil {
		return nil, x.unanswered(err)
	}
	defer res.Body.Close()
	document, err := c.checkQuery(res, q, x)
	isObject := errors.Is(err, object.ErrBroken) && res.Header.Get("Etag") != "" // S3's documents have no ETag
	if isObject && q.Operation == object.GetObjectAttributes {
		err = &object.OriginError{Status: http.StatusNotImplemented, Code: "NotImplemented", Message: noAttributes}
	}
	if x.caller.Err() != nil {
		err = x.caller.Err()
	}
	x.reply.Document = document
	x.answered(err)
	x.cancel(nil)
	return document, err
}

const noAttributes = "The store lacks GetObjectAttributes, and has sent the object instead."

func kindOf(o object.Operation) kind {
	switch o {
	case object.GetObjectAttributes:
		return attributesKind
	case object.GetObjectTagging:
		return taggingKind
	}
	return listKind
}

// inRegion is an option for the SDK's requests. It sends the request to the region in which the bucket was found, which
// may differ from the configured region.
func (c *Client) inRegion(o *s3.Options) {
	if d, ok := c.objects.(*direct); ok && d.inRegion != nil {
		o.Region = d.at.Load().region
	}
}

// passedOn lists the header fields of a query's response that clients may see.
var passedOn = []string{"Last-Modified", "X-Amz-Delete-Marker", "X-Amz-Version-Id"}

// checkQuery checks S3's response to a query, and reads its XML document. In the document, it replaces S3's names with
// the names that clients see.
func (c *Client) checkQuery(res *response, q *object.Query, x *exchange) (*object.Document, error) {
	if err := c.responses.refusal(res); err != nil {
		return nil, err
	}
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%w: status %d to a query", object.ErrBroken, res.StatusCode)
	}
	if err := x.reserveRoom(); err != nil {
		return nil, err
	}
	var room []byte
	if size := res.ContentLength; 0 <= size && size <= usualDocumentBytes/8 {
		room = make([]byte, 0, size+bytes.MinRead)
	} else if x.kind == listKind {
		buffer := documentBuffers.Get().(*[usualDocumentBytes]byte)
		defer documentBuffers.Put(buffer) // readDocument copies the bytes that it keeps
		room = buffer[:0]
	}
	text, err := x.appendAll(room, res.Body)
	if err != nil {
		return nil, err
	}
	skips := x.call.SkipsEntries
	d, err := readDocument(text, q, &c.view.View, skips != nil && skips())
	if err != nil {
		if failed := errorAfter200(text); failed != nil {
			return nil, failed
		}
		return nil, fmt.Errorf("%w: %w", object.ErrBroken, err)
	}
	d.Validated, d.Header = x.start, passedOnOf(res)
	return d, nil
}

func passedOnOf(res *response) (fields []object.Field) {
	for _, name := range passedOn {
		if v := res.Header.Get(name); v != "" && !hasControl(v) {
			fields = append(fields, object.Field{Name: name, Value: v})
		}
	}
	return fields
}

// usualDocumentBytes is large enough for a full page of a list, unless its names are long.
const usualDocumentBytes = 512 << 10

var documentBuffers = sync.Pool{New: func() any { return new([usualDocumentBytes]byte) }}

// appendAll reads a document, and appends it to text. The timeout applies to each read separately.
func (x *exchange) appendAll(text []byte, from io.Reader) ([]byte, error) {
	for {
		text = slices.Grow(text, bytes.MinRead)
		x.silence.arm()
		n, err := from.Read(text[len(text):cap(text)])
		x.silence.disarm()
		x.receive(n)
		text = text[:len(text)+n]
		switch {
		case len(text) > object.MaxDocumentBytes:
			return nil, fmt.Errorf("%w: a document of more than %d bytes", object.ErrBroken, object.MaxDocumentBytes)
		case err == io.EOF:
			return text, nil
		case x.silenced(err):
			return nil, fmt.Errorf("a document after %d bytes: %w: %w", len(text), io.ErrUnexpectedEOF, ErrSilent)
		case err != nil:
			return nil, fmt.Errorf("a document after %d bytes: %w: %s", len(text), io.ErrUnexpectedEOF, err.Error())
		}
	}
}
