package hub

import (
	"context"
	"io"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/serve"
)

// inner reads other objects than that of the response, with the rights of a request's client.
type inner struct {
	caller *serve.Caller
	last   *object.Info // of the last read
}

// newInner verifies the client's credentials. base is the bucket's path.
func newInner(ctx context.Context, x *serve.Exchange, next serve.Handler, base string) (in *inner, err error) {
	in = new(inner)
	x.Target.Path = base // the log then has the objects' names below it
	// The info is taken here, because the header of a reply has only what clients may see.
	in.caller, err = x.Caller(ctx, serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
		err := next.Serve(ctx, x)
		if info := x.ObjectInfo(); info != nil {
			in.last = new(*info)
		}
		return err
	}))
	return in, err
}

// read returns the info of an object, and writes its bytes to body unless that is nil. The error may be a
// *hubname.Refusal.
func (in *inner) read(ctx context.Context, name hubname.Name, body io.Writer) (*object.Info, error) {
	method := http.MethodGet
	if body == nil {
		method = http.MethodHead
	}
	in.last = nil
	if _, err := in.caller.Do(ctx, serve.Inner{Method: method, Name: name.String(), Body: body}); err != nil {
		return nil, err
	}
	if in.last == nil {
		return nil, errNoObject
	}
	if refusal := hubname.RefusalOf(in.last); refusal != nil {
		return nil, refusal
	}
	return in.last, nil
}
