package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/hashicorp/memberlist"

	"rookery/internal/lib/wire"
)

// metaFormat is the first byte of a node's metadata. New fields may be appended without a
// new number, because older nodes ignore them. Any other change needs a new number, and
// nodes with different numbers do not read from each other.
const metaFormat = 1

// meta is the metadata that a node gossips in addition to its name and address.
type meta struct {
	state       State
	protocol    uint16
	protocolMin uint16
	council     [16]byte
	zone        string
	version     string
	peerAddress string
	fingerprint string
	disk        [16]byte // zero if the node does not send it
	flags       flags
	weight      float64
	since       int64 // as ring.Member.Since
	complaints  Complaints
	passedLists uint64 // as Member.PassedLists
}

// flags are the bits of one byte of the metadata.
type flags uint8

const (
	noVote flags = 1 << iota
	refusesWrites
	_ // must stay clear, because nodes of 0.10.0 read it as "ready"
	// obeysHorizons is only sent. Nodes of 0.10.0 cover no writes while a member lacks it.
	obeysHorizons
)

// with returns the flags with one of them set or cleared.
func (f flags) with(flag flags, isSet bool) flags {
	if isSet {
		return f | flag
	}
	return f &^ flag
}

var errMeta = errors.New("malformed metadata")

// metaFixedBytes is the length of the fields before the strings.
const metaFixedBytes = 1 + 1 + 2 + 2 + 16

// weightBytes is the length of the fields weight and since.
const weightBytes = 8 + 8

// complaintsBytes is the length of the first three complaints, and delaysBytes that of those about delays.
const complaintsBytes, delaysBytes = 3 * 8, 3 * 8

// encode encodes the metadata. It stays within the limit that Start has checked: the strings never change, and
// the fields from the complaints on are left out if they are empty or do not fit.
func (m *meta) encode() []byte {
	b := make([]byte, 0, 256)
	b = append(b, metaFormat, byte(m.state))
	b = binary.LittleEndian.AppendUint16(b, m.protocol)
	b = binary.LittleEndian.AppendUint16(b, m.protocolMin)
	b = append(b, m.council[:]...)
	for _, s := range [...]string{m.zone, m.version, m.peerAddress, m.fingerprint} {
		b = wire.AppendText(b, s)
	}
	b = append(append(b, m.disk[:]...), byte(m.flags))
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(m.weight))
	b = binary.LittleEndian.AppendUint64(b, uint64(m.since))
	isRestEmpty := m.complaints == (Complaints{}) && m.passedLists == 0
	if isRestEmpty || len(b)+complaintsBytes > memberlist.MetaMaxSize {
		return b
	}
	b = binary.LittleEndian.AppendUint64(b, uint64(m.complaints.Buckets))
	b = binary.LittleEndian.AppendUint64(b, uint64(m.complaints.Nodes))
	b = binary.LittleEndian.AppendUint64(b, uint64(m.complaints.Offered))
	if len(b)+delaysBytes > memberlist.MetaMaxSize {
		return b
	}
	b = binary.LittleEndian.AppendUint64(b, uint64(m.complaints.Delayed))
	b = binary.LittleEndian.AppendUint64(b, uint64(m.complaints.Delay))
	b = binary.LittleEndian.AppendUint64(b, uint64(m.complaints.Prompt))
	if m.passedLists == 0 || len(b)+8 > memberlist.MetaMaxSize {
		return b
	}
	return binary.LittleEndian.AppendUint64(b, m.passedLists)
}

// decodeMeta decodes metadata from another node. It accepts any input. The fields after the strings are optional, so
// that an outdated node becomes a member, and package peer refuses it with a message that names the way to upgrade.
func decodeMeta(b []byte) (meta, error) {
	if len(b) == 0 || len(b) > memberlist.MetaMaxSize {
		return meta{}, errMeta
	}
	if b[0] != metaFormat {
		return meta{}, fmt.Errorf("metadata has format %d, this node supports format %d", b[0], metaFormat)
	}
	if len(b) < metaFixedBytes || State(b[1]) > Draining {
		return meta{}, errMeta
	}
	m := meta{
		state:       State(b[1]),
		protocol:    binary.LittleEndian.Uint16(b[2:]),
		protocolMin: binary.LittleEndian.Uint16(b[4:]),
		council:     [16]byte(b[6:22]),
	}
	r := wire.NewReader(b[metaFixedBytes:])
	m.zone, m.version, m.peerAddress, m.fingerprint = r.Text(), r.Text(), r.Text(), r.Text()
	rest := r.Rest()
	if r.Failed() || len(rest) > 0 && len(rest) < len(m.disk) {
		return meta{}, errMeta
	}
	copy(m.disk[:], rest)
	if err := m.decodeAdditions(rest[min(len(rest), len(m.disk)):]); err != nil {
		return meta{}, err
	}
	return m, nil
}

// decodeAdditions decodes the fields after the disk, as far as the node has sent them.
func (m *meta) decodeAdditions(b []byte) error {
	m.weight = 1
	if len(b) >= 1 {
		m.flags = flags(b[0])
	}
	if len(b) <= 1 {
		return nil
	} else if len(b) < 1+weightBytes {
		return errMeta
	}
	m.weight = math.Float64frombits(binary.LittleEndian.Uint64(b[1:]))
	m.since = int64(binary.LittleEndian.Uint64(b[9:]))
	if !isWeight(m.weight) || m.since < 0 {
		return errMeta
	}
	m.complaints = decodeComplaints(b[1+weightBytes:])
	if rest := b[min(len(b), 1+weightBytes+complaintsBytes+delaysBytes):]; len(rest) >= 8 {
		m.passedLists = binary.LittleEndian.Uint64(rest)
	}
	return nil
}

// decodeComplaints decodes as many of the complaints as the node has sent.
func decodeComplaints(b []byte) (c Complaints) {
	field := func(index int) uint64 { return binary.LittleEndian.Uint64(b[8*index:]) }
	if len(b) >= complaintsBytes {
		c.Buckets, c.Nodes, c.Offered = NameSet(field(0)), NameSet(field(1)), NameSet(field(2))
	}
	if len(b) >= complaintsBytes+delaysBytes {
		c.Delayed, c.Delay, c.Prompt = NameSet(field(3)), time.Duration(field(4)), NameSet(field(5))
	}
	return c
}

// The limits of a weight other than 0.
const (
	MinWeight = 0.001
	MaxWeight = 1_000_000
)

func isWeight(w float64) bool { return w == 0 || w >= MinWeight && w <= MaxWeight }
