package peer

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	"rookery/internal/object"
)

func TestDeleteMarkersAreSent(t *testing.T) {
	made := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	for _, want := range []*object.OriginError{
		{Status: 404, Code: "NoSuchKey", DeleteMarker: true, LastModified: made, Version: "v1"},
		{Status: 405, Code: "MethodNotAllowed", DeleteMarker: true, Remembered: 1500 * time.Millisecond},
		{Status: 404, Code: "NoSuchKey"},
	} {
		s := startServer(t, ServerOptions{Handler: handlerFunc(func(context.Context, *object.ReadRequest) (*object.Result, error) {
			return nil, want
		})})
		_, err := startClient(t, s.Addr().String(), ClientOptions{}).Open(t.Context(), "owner", &object.ReadRequest{})
		if got, ok := errors.AsType[*object.OriginError](err); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("got  %+v\nwant %+v", err, want)
		}
	}
}

func TestMalformedDeleteMarkersAreRejected(t *testing.T) {
	for _, bad := range [][]byte{
		{11},
		appendMarker(nil, &object.OriginError{DeleteMarker: true}),
		append(appendMarker(nil, &object.OriginError{DeleteMarker: true}), byte(failedGone)),
	} {
		f := fieldsOf(bad)
		if err := f.failure(); err == nil || !f.Failed() {
			t.Errorf("%x: %v", bad, err)
		}
	}
}
