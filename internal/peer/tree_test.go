package peer

import (
	"context"
	"errors"
	"math"
	"net"
	"os"
	"reflect"
	"testing"
	"time"

	"rookery/internal/object"
)

func TestTreeRequestsAndReferralsArrive(t *testing.T) {
	o := testObject(100)
	want := object.TreeRequest{Role: object.TreeInsist, Zone: "eu-1a", Keeps: true, IsLoaded: true, Left: "n", LeftLacked: true}
	referral := object.Referral{Node: "parent", End: 50}
	client, _ := startPair(t, func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		if req.Tree != want && req.Tree.Role != object.NoTree {
			t.Errorf("the owner got %+v, want %+v", req.Tree, want)
		}
		return &object.Result{Info: infoOf(o), Referral: referral}, nil
	})
	got, err := client.Open(t.Context(), "owner", &object.ReadRequest{Tree: want})
	if err != nil || got.Referral != referral || got.Body != nil {
		t.Errorf("got %+v and error %v, want %+v without a body", got, err, referral)
	}
	for name, req := range map[string]*object.ReadRequest{
		"without a tree":     {},
		"for a HEAD":         {Tree: want, HeadOnly: true},
		"beyond its request": {Tree: want, Range: object.Range{Kind: object.FromTo, Last: 9}},
	} {
		if _, err := client.Open(t.Context(), "owner", req); !errors.Is(err, object.ErrUnreachable) {
			t.Errorf("a referral %s gave the error %v, want ErrUnreachable", name, err)
		}
	}
}

func TestACachedErrorKeepsItsPurgeIndex(t *testing.T) {
	index := &object.PurgeIndex{Council: [16]byte{1}, Applied: 7}
	for _, want := range []*object.OriginError{
		{Status: 404, Code: "NoSuchKey", Remembered: time.Second, PurgeIndex: index},
		{Status: 404, Remembered: time.Second, PurgeIndex: index, DeleteMarker: true, Version: "v"},
		{Status: 404, Remembered: time.Second},
		{Status: 404, Remembered: -time.Second},
	} {
		client, _ := startPair(t, func(context.Context, *object.ReadRequest) (*object.Result, error) { return nil, want })
		_, err := client.Open(t.Context(), "owner", new(object.ReadRequest))
		if got, _ := errors.AsType[*object.OriginError](err); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestALostPacketDoesNotSkipTheOwnerOfALongRange(t *testing.T) {
	for last, want := range map[int64]int{longRange - 2: 1, longRange - 1: longDials, math.MaxInt64: longDials} {
		dials := 0
		client := NewClient(ClientOptions{
			Self: "reader", Identity: identity(t, "reader"), Resolve: func(string) (string, bool) { return "owner:1", true },
			Dial: func(context.Context, string, time.Duration) (net.Conn, error) {
				dials++
				return nil, os.ErrDeadlineExceeded
			},
		})
		_, err := client.Open(t.Context(), "owner", &object.ReadRequest{Range: object.Range{Kind: object.FromTo, Last: last}})
		if client.Close(); !errors.Is(err, object.ErrUnreachable) || dials != want {
			t.Errorf("bytes 0 to %d: got %d attempts and the error %v, want %d and ErrUnreachable", last, dials, err, want)
		}
	}
}
