package delegate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"rookery/internal/object"
	"rookery/internal/serve"
)

// ownReader stands before the node for one request. It answers from S3's response to the client's own request, if that
// is open. It sends this request again if S3 refuses the node, or if the node has another object than S3 has allowed.
// So the same handlers and hooks see each result.
type ownReader struct {
	serve.Reader // the node
	permit
	wanted    object.Range // by the client
	isOnlyWay bool         // the node cannot serve the object
	entry     *object.Info // as in permission; may be nil

	response *object.Permission // nil if none is open
	fill     object.Fill        // for response; may be nil
	result   object.Result      // how response is reported
}

func newOwnReader(p permit) *ownReader {
	return &ownReader{permit: p, wanted: object.ParseRange(p.exchange.Request.List("Range"))}
}

// before implements serve.Permission.Reader.
func (o *ownReader) before(node serve.Reader) serve.Reader {
	o.Reader = node
	return o
}

// send sends the client's request without a condition of the node, and keeps the response open.
func (o *ownReader) send(ctx context.Context, r object.Range) (_ *object.Permission, err error) {
	request := o.request.forS3()
	request.Signed = new(*request.Signed)
	request.Signed.WantsObject = true
	if o.exchange.Op.Part != 0 {
		r = object.Range{}
	}
	o.fill = o.exchange.Objects().BeginFill()
	o.result = object.Result{Source: object.SourceOrigin, Outcome: object.Bypass}
	o.response, err = o.ask(ctx, request, r, "")
	return o.response, err
}

// sendUncached sends a read whose response is neither cached nor remembered.
func (o *ownReader) sendUncached(ctx context.Context) error {
	o.isOnlyWay = true
	answer, err := o.send(ctx, o.wanted)
	if err == nil {
		o.exchange.Event.IsRelayed = answer.IsOfOtherBucket
	}
	return err
}

// discard closes the response, unless a result has its body.
func (o *ownReader) discard() {
	if o.response != nil {
		closeObject(o.response)
	}
	o.response = nil
}

func closeObject(answer *object.Permission) {
	if answer.Object != nil {
		answer.Object.Body.Close()
	}
}

// Open implements serve.Reader.
func (o *ownReader) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	switch {
	case o.request.write.Signed.HasCustomerKey && (req.Key.Variant != "" || req.OnlyStored()):
		return nil, errKeyForCache
	case req.Key.Variant != "":
		o.discard()
		return o.openVariant(ctx, req)
	case req.OnlyStored():
		o.discard()
		return o.openAllowed(ctx, req)
	}
	if res, err := o.fromResponse(req); res != nil || err != nil {
		return res, err
	}
	o.discard()
	if o.isOnlyWay {
		return o.passThrough(ctx, req)
	}
	res, err := o.openAllowed(ctx, req)
	if errors.Is(err, errOtherObject) || refusesNode(err) || isAbsence(err) {
		return o.passThrough(ctx, req)
	}
	return res, err
}

// errOtherObject says that the node's object has another ETag than the one that S3 has allowed. It was replaced in the
// meantime, or a replica lags, or the name means another object for the client, as in another tenant of the store.
var errOtherObject = fmt.Errorf("S3 has allowed another version: %w", object.ErrGone)

// openAllowed returns the node's result with the client's own header, or errOtherObject.
func (o *ownReader) openAllowed(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	res, err := o.Reader.Open(ctx, req)
	if err != nil {
		return nil, err
	}
	// The read of a part compares the part with its object, whose ETag may be another. finish then sets the header.
	part := o.exchange.Op.Part
	if req.Key.Part == part {
		err = o.checkVersion(ctx, &res.Info)
	}
	if err != nil {
		res.CloseBody()
		return nil, err
	}
	res = o.withRest(ctx, res)
	if part == 0 {
		o.allowed.show(res)
	}
	return res, nil
}

// openVariant opens a variant if the node's source is the object that S3 has allowed.
func (o *ownReader) openVariant(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	res, err := o.Reader.Open(ctx, req)
	if err != nil {
		return nil, err
	}
	objects := o.exchange.Objects()
	source, err := objects.CachedResponse(ctx)
	if err != nil {
		source, err = objects.SourceInfo(ctx)
	}
	if err == nil {
		err = o.checkVersion(ctx, source)
	}
	if err != nil {
		res.CloseBody()
		return nil, err
	}
	if res.Unchanged {
		o.allowed.show(res)
	} else {
		hideRights(res)
	}
	return res, nil
}

// checkVersion returns an error unless S3 has allowed the client the bytes of the node's info.
func (o *ownReader) checkVersion(ctx context.Context, info *object.Info) error {
	if err := o.renew(ctx, info); err != nil {
		return err
	}
	if !o.allowed.covers(info) {
		o.granted.remove(o.request.id())
		return errOtherObject
	}
	return nil
}

// finish implements serve.Permission.Check.
func (o *ownReader) finish(found *object.Result) error {
	if o.exchange.Op.Part != 0 {
		o.allowed.show(found)
	}
	return o.refuseKMS(found)
}

// passThrough answers with the client's own request, which it sends again.
func (o *ownReader) passThrough(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	o.isOnlyWay = true
	o.granted.remove(o.request.id())
	r := req.Range
	if req.HeadOnly {
		r = o.wanted
	}
	if _, err := o.send(ctx, r); err != nil {
		return nil, refusedClient(o.exchange, err)
	}
	if res, err := o.fromResponse(req); res != nil || err != nil {
		return res, err
	}
	return nil, fmt.Errorf("the response to the client's own request lacks its bytes: %w", object.ErrBroken)
}

// refusesNode reports whether S3 refuses the node an object, or does not accept the node's credentials.
func refusesNode(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	if !ok {
		return false
	}
	isAboutCredentials := refused.Status == http.StatusBadGateway && refused.Code != ""
	return refused.Status == http.StatusForbidden || isAboutCredentials
}

// isAbsence reports whether the node has found no object.
func isAbsence(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Status == http.StatusNotFound
}

// fromResponse returns nil and no error if no response is open, or if it lacks what a request needs.
func (o *ownReader) fromResponse(req *object.ReadRequest) (*object.Result, error) {
	if o.response == nil || o.response.Object == nil {
		return nil, nil
	}
	got, res := o.response.Object, o.result
	res.Info = *got.Info
	if req.Key.Part != 0 && got.Length < got.Size {
		place := fmt.Sprintf("bytes %d-%d/%d", got.Offset, got.Offset+got.Length-1, got.Size)
		res.Info.Size = got.Length
		res.Info.Header = append(slices.Clip(res.Info.Header), object.Field{Name: "Content-Range", Value: place})
	}
	if req.HeadOnly {
		return &res, nil
	}
	from, to, err := req.Range.Resolve(got.Size)
	if err != nil || from < got.Offset || to > got.Offset+got.Length {
		return nil, err
	}
	if _, err := io.CopyN(io.Discard, got.Body, from-got.Offset); err != nil {
		return nil, fmt.Errorf("%w: %w", object.ErrBroken, err)
	}
	res.Offset, res.Length = from, to-from
	if from < to {
		res.Body, o.response = limitedBody{io.LimitReader(got.Body, to-from), got.Body}, nil
	}
	return &res, nil
}

type limitedBody struct {
	io.Reader
	io.Closer
}
