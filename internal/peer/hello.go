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
	sealed                bool   // the node supports frameSealed
	unchecked             bool   // the node wants frameUnchecked; used only if both nodes set it
	batches               bool   // the node answers frameBatch
	isOutdated            bool   // the node lacks some of helloRequired
}

const (
	helloMagic          = "RKRY"
	maxNameBytes        = 253 // the longest DNS name; a node's certificate carries its name as a DNS name
	maxFingerprintBytes = 256
)

// The flags of a hello.
const (
	helloClear     = 1 << 0
	helloSealed    = 1 << 8
	helloUnchecked = 1 << 9
	helloBatches   = 1 << 11
	// helloRequired has the bits 1 to 7, 10, 12 and 13. Each announces a part of the protocol that a node must support.
	helloRequired = 0b11_0100_1111_1110
)

func (h *hello) append(dst []byte) []byte {
	dst = append(dst, helloMagic...)
	dst = binary.LittleEndian.AppendUint16(dst, h.protocol)
	dst = binary.LittleEndian.AppendUint16(dst, h.minProtocol)
	dst = append(dst, h.council[:]...)
	dst = appendBytes(dst, h.name)
	dst = appendBytes(dst, h.want)
	dst = appendBytes(dst, cut(h.fingerprint, maxFingerprintBytes))
	flags := flagIf[uint16](h.clear, helloClear) | flagIf[uint16](h.sealed, helloSealed) |
		flagIf[uint16](h.unchecked, helloUnchecked) | flagIf[uint16](h.batches, helloBatches) |
		flagIf[uint16](!h.isOutdated, helloRequired)
	return binary.LittleEndian.AppendUint16(dst, flags)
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
	var padded [2]byte // missing bytes count as zero
	copy(padded[:], f.Rest())
	flags := binary.LittleEndian.Uint16(padded[:])
	h.clear, h.sealed = flags&helloClear != 0, flags&helloSealed != 0
	h.unchecked, h.batches = flags&helloUnchecked != 0, flags&helloBatches != 0
	h.isOutdated = flags&helloRequired != helloRequired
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
	case other.isOutdated, min(self.protocol, other.protocol) < max(self.minProtocol, other.minProtocol):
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
