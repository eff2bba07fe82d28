package peer

import (
	"encoding/binary"
	"fmt"

	"rookery/internal/object"
)

// hello is the first message of each side. Its layout never changes: later protocols append fields, and decodeHello
// ignores unknown fields. Nodes of any version can therefore tell each other why they refuse a connection.
type hello struct {
	protocol, minProtocol uint16
	council               [16]byte // the ID of the node's council; zero if it has none
	name                  string
	want                  string // the node that the client wants to reach
	fingerprint           string // a fingerprint of the ring's fixed parameters
	clear                 bool   // the node wants unencrypted bodies; used only if both nodes set it
	markers               bool   // the node supports delete markers in errors (failedMarked)
	observed              bool   // the node supports tracing options (type observed)
	maxSize               bool   // the node supports object.ReadRequest.MaxSize
	partial               bool   // the node supports object.Info.Partial, AcceptsPartial, Ahead and Purpose
	variants              bool   // the node supports keys with a Variant, errors about variants, and NoReadAhead
	redis                 bool   // the node supports object.SourceRedis
	progress              bool   // the node supports object.ReadRequest.Consumed and Confirm
	sealed                bool   // the node supports frameSealed
	unchecked             bool   // the node wants frameUnchecked; used only if both nodes set it
	trees                 bool   // the node supports object.TreeRequest, failedReferred and failedIndexed
	batches               bool   // the node answers frameBatch
	reports               bool   // the node supports object.TreeReport
	clients               bool   // the node supports charging a read to a client (type payer)
}

const (
	helloMagic          = "RKRY"
	maxNameBytes        = 253 // the longest DNS name; a node's certificate carries its name as a DNS name
	maxFingerprintBytes = 256
)

// flags returns the hello's flags in the order of their bits.
func (h *hello) flags() []*bool {
	return []*bool{
		&h.clear, &h.markers, &h.observed, &h.maxSize, &h.partial, &h.variants, &h.redis, &h.progress,
		&h.sealed, &h.unchecked, &h.trees, &h.batches, &h.reports, &h.clients,
	}
}

// supportAll sets the flags that do not depend on the configuration.
func (h *hello) supportAll() {
	h.markers, h.observed, h.maxSize, h.partial = true, true, true, true
	h.variants, h.redis, h.progress, h.sealed = true, true, true, canSeal()
	h.trees, h.reports, h.clients = true, true, true
}

func (h *hello) append(dst []byte) []byte {
	dst = append(dst, helloMagic...)
	dst = binary.LittleEndian.AppendUint16(dst, h.protocol)
	dst = binary.LittleEndian.AppendUint16(dst, h.minProtocol)
	dst = append(dst, h.council[:]...)
	dst = appendBytes(dst, h.name)
	dst = appendBytes(dst, h.want)
	dst = appendBytes(dst, cut(h.fingerprint, maxFingerprintBytes))
	var flags uint16
	for bit, isSet := range h.flags() {
		if *isSet {
			flags |= 1 << bit
		}
	}
	for ; flags != 0; flags >>= 8 { // zero bytes at the end are left out
		dst = append(dst, byte(flags))
	}
	return dst
}

func decodeHello(b []byte) (hello, error) {
	f := fieldsOf(b)
	if string(f.Next(uint64(len(helloMagic)))) != helloMagic {
		return hello{}, fmt.Errorf("%w: no hello", errFrame)
	}
	h := hello{protocol: f.u16(), minProtocol: f.u16(), council: f.id()}
	h.name, h.want = f.str(maxNameBytes), f.str(maxNameBytes)
	h.fingerprint = f.str(maxFingerprintBytes)
	if f.Failed() {
		return hello{}, fmt.Errorf("%w: hello", errFrame)
	}
	for bit, isSet := range h.flags() {
		*isSet = bit/8 < len(f.Rest()) && f.Rest()[bit/8]&(1<<(bit%8)) != 0
	}
	return h, nil
}

// appendWelcome encodes the server's response to a hello.
func appendWelcome(dst []byte, why reason, self *hello) []byte {
	return self.append(append(dst, byte(why)))
}

func decodeWelcome(b []byte) (reason, hello, error) {
	f := fieldsOf(b)
	why := reason(f.Byte())
	h, err := decodeHello(f.Rest())
	return why, h, err
}

// reason says why a node refuses to read from another node, or to serve it. The numbers are sent on the wire.
type reason uint8

const (
	accepted reason = iota
	refusedMalformed
	refusedProtocol
	refusedName        // the certificate does not contain the name in the hello
	refusedWrongNode   // the client wanted to reach another node, which used to have this address
	refusedStranger    // the client is not a member of the cluster
	refusedFingerprint // the rings differ
	refusedCertificate // the certificate is not trusted; never sent, because the handshake fails before the hello
	refusedCouncil     // the nodes belong to different councils, so neither has the other's purges
	reasons
)

// reasonNames are used in the metrics and the log.
var reasonNames = [reasons]string{
	"none", "malformed", "protocol", "name", "wrong_node", "not_a_member", "fingerprint", "certificate", "council",
}

func (r reason) String() string {
	if r < reasons {
		return reasonNames[r]
	}
	return "unknown"
}

// checkHello compares this node's hello with the other node's. It returns accepted if the two may exchange objects, and
// otherwise the reason for the refusal. Both sides call it.
func checkHello(self, other *hello) reason {
	switch {
	case min(self.protocol, other.protocol) < max(self.minProtocol, other.minProtocol):
		return refusedProtocol
	case other.fingerprint != self.fingerprint:
		return refusedFingerprint
	case self.council != other.council && self.council != none && other.council != none:
		return refusedCouncil
	}
	return accepted
}

// none is the council ID of a node that has no council.
var none [16]byte

func orNone(council func() [16]byte) func() [16]byte {
	if council == nil {
		return func() [16]byte { return none }
	}
	return council
}

// refusal is the error for a connection that reached the other node, but that one of the two nodes then refused.
type refusal struct{ why reason }

func (r *refusal) Error() string { return "refused: " + r.why.String() }

// Unwrap returns object.ErrUnreachable, so that the caller tries another node.
func (r *refusal) Unwrap() error { return object.ErrUnreachable }
