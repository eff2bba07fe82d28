package peer

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit"
)

// overTheWire returns the operation that the receiving node decodes from a request of the node "sender".
func overTheWire(t *testing.T, req call) (peerop.Operation, error) {
	t.Helper()
	frame, err := appendRequest(nil, request{read: req.ReadRequest, flags: req.flags})
	testkit.Must(t, err)
	received, err := decodeRequest(frame)
	testkit.Must(t, err)
	received.read.Asker = "sender"
	return call{received.read, received.flags}.operation()
}

// wireFlags are the parts of a request that could select its operation.
var wireFlags = []struct {
	name string
	set  func(*call)
}{
	{"pin", func(r *call) { r.Pin = &object.Pin{Size: 9} }},
	{"variant", func(r *call) { r.Key.Variant = "v" }},
	{"offer", func(r *call) { r.flags.offer = true }},
	{"confirm", func(r *call) { r.flags.confirm = true }},
	{"ahead", func(r *call) { r.flags.ahead = true }},
	{"onlyIfHave", func(r *call) { r.OnlyIfHave = true }},
	{"headOnly", func(r *call) { r.HeadOnly = true }},
	{"spare", func(r *call) { r.flags.spare = true }},
	{"passedOver", func(r *call) { r.PassedOver = true }},
	{"child", func(r *call) { r.Tree.Role = object.TreeChild }},
	{"report", func(r *call) { r.Tree.Role = object.TreeReport }},
}

// operationRules lists which flags an operation needs, and which it excludes. A request that matches no rule is a read.
var operationRules = []struct {
	want          peerop.Operation // nil for a refusal
	with, without []string
}{
	{nil, []string{"offer"}, []string{"pin"}},
	{peerop.Offer{}, []string{"offer", "pin"}, nil},
	{peerop.MakeAhead{}, []string{"ahead", "variant"}, []string{"offer", "pin"}},
	{peerop.FetchAhead{}, []string{"pin", "ahead"}, []string{"offer", "variant", "child", "report", "confirm"}},
	{peerop.Confirmation{}, []string{"pin", "confirm"}, []string{"offer", "variant", "child", "report", "onlyIfHave"}},
	{peerop.Question{}, []string{"pin", "confirm", "onlyIfHave"}, []string{"offer", "variant", "child", "report"}},
}

// operationOf returns the operation that the rules give a combination of flags. It fails if several rules match.
func operationOf(t *testing.T, flags []string) peerop.Operation {
	t.Helper()
	has := func(name string) bool { return slices.Contains(flags, name) }
	lacks := func(name string) bool { return !has(name) }
	var matches []peerop.Operation
	for _, rule := range operationRules {
		if !slices.ContainsFunc(rule.with, lacks) && !slices.ContainsFunc(rule.without, has) {
			matches = append(matches, rule.want)
		}
	}
	if len(matches) > 1 {
		t.Fatalf("%v matches %d rules, want at most one", flags, len(matches))
	}
	return append(matches, peerop.Read{})[0]
}

func TestEachCombinationOfFlagsIsOneOperation(t *testing.T) {
	for bits := range 1 << len(wireFlags) {
		req := call{ReadRequest: &object.ReadRequest{Key: object.Key{Bucket: "b", Name: "k"}}}
		var flags []string
		for i, flag := range wireFlags {
			if bits>>i&1 == 1 {
				flag.set(&req)
				flags = append(flags, flag.name)
			}
		}
		if req.Tree.Role != object.NoTree && req.Pin == nil {
			continue // the codec rejects this frame
		}
		got, err := overTheWire(t, req)
		want := operationOf(t, flags)
		if reflect.TypeOf(got) != reflect.TypeOf(want) || errors.Is(err, object.ErrNotHeld) != (want == nil) {
			t.Errorf("%v: got %T and the error %v, want %T", flags, got, err, want)
		}
	}
}

// The flags are those that the releases send, so a change would break a cluster during its upgrade.
func TestOperationsKeepTheirFlagsAndArriveUnchanged(t *testing.T) {
	key, pin := object.Key{Bucket: "b", Name: "k"}, object.Pin{Version: object.Version{1}, Size: 9, ETag: `"x"`}
	variant, bytes := object.Key{Bucket: "b", Name: "k", Variant: "v"}, object.Range{Kind: object.FromTo, First: 2, Last: 5}
	part := peerop.Part{Key: key, Pin: pin, Bytes: bytes, Mark: object.PurgeIndex{Applied: 7}, RequestID: "r"}
	arrived := make(operationLog, 1)
	client := startClient(t, startServer(t, ServerOptions{Handler: arrived}).Addr().String(), ClientOptions{Self: "sender"})
	for _, c := range []struct {
		op    peerop.Operation
		flags string // the first two bytes of the frame, and whether it has Confirm
	}{
		{peerop.Offer{From: "sender", Key: key, Pin: pin}, "2700 false"},
		{peerop.Offer{From: "sender", Key: key, Pin: pin, Bytes: bytes, IsSpare: true}, "6701 false"},
		{peerop.FetchAhead{Part: part}, "0521 false"},
		{peerop.MakeAhead{Key: variant}, "0120 false"},
		{peerop.Confirmation{Part: part}, "0501 true"},
		{peerop.Confirmation{Part: part, MayLeaveEarly: true}, "0509 true"},
		{peerop.Question{Part: part}, "0701 true"},
		{peerop.Release{Part: part}, "0709 true"},
	} {
		sent := callOf(c.op)
		frame, err := appendRequest(nil, request{read: sent.ReadRequest, flags: sent.flags})
		testkit.Must(t, err)
		if got := fmt.Sprintf("%x %t", frame[:2], sent.flags.confirm); got != c.flags {
			t.Errorf("%+v has the flags %s, want %s", c.op, got, c.flags)
		}
		for passedOver, want := range map[bool]peerop.Operation{false: c.op, true: c.op.WithPassedOver()} {
			_, err := client.Do(t.Context(), "owner", want)
			if !errors.Is(err, object.ErrNotHeld) {
				t.Fatalf("%+v: got the error %v, want that of the handler", want, err)
			}
			if got := <-arrived; got != want || got.Subject().PassedOver != passedOver {
				t.Errorf("got %+v, want %+v with PassedOver %t", got, want, passedOver)
			}
		}
	}
}

// operationLog is a Handler that passes on each operation, and refuses it.
type operationLog chan peerop.Operation

func (l operationLog) Perform(_ context.Context, op peerop.Operation) (*object.Result, error) {
	l <- op
	return nil, object.ErrNotHeld
}
