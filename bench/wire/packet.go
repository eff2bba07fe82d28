package wire

import (
	"encoding/binary"
	"slices"
)

// Offsets in a packet: first those in the virtio header (struct virtio_net_hdr), then those in the IPv4 header.
const (
	gsoTypeAt, gsoSizeAt = 1, 4
	ipAt                 = 10
	lengthAt             = ipAt + 2
	protocolAt           = ipAt + 9
	ipChecksumAt         = ipAt + 10
	sourceAt             = ipAt + 12
	destinationAt        = ipAt + 16
	ipEnd                = ipAt + 20
)

// Offsets and flags in a TCP header.
const (
	sequenceAt, dataOffsetAt, flagsAt, tcpChecksumAt = 4, 12, 13, 16
	flagFIN, flagPSH                                 = 0x01, 0x08
)

const (
	protocolTCP = 6
	// maxPacket is the size of the largest packet with its virtio header.
	maxPacket = ipAt + 1<<16
)

// packet is an IP packet after a virtio header. With segmentation offload (TSO), one packet stands for many TCP
// segments, which a network card would send separately.
type packet []byte

// isIPv4 reports whether the packet is of IPv4 and has no IP options. The other methods require this.
func (p packet) isIPv4() bool { return len(p) >= ipEnd && p[ipAt] == 0x45 }

// swapAddresses exchanges source and destination, which changes no checksum.
func (p packet) swapAddresses() {
	source, destination := (*[4]byte)(p[sourceAt:]), (*[4]byte)(p[destinationAt:])
	*source, *destination = *destination, *source
}

// segments returns the number of packets that a network card would send.
func (p packet) segments() int {
	if p[gsoTypeAt] == 0 || p[protocolAt] != protocolTCP {
		return 1
	}
	return (len(p) - p.payloadAt() + p.segmentSize() - 1) / p.segmentSize()
}

func (p packet) segmentSize() int { return int(binary.NativeEndian.Uint16(p[gsoSizeAt:])) }
func (p packet) payloadAt() int   { return ipEnd + int(p[ipEnd+dataOffsetAt]>>4)*4 }

// cut returns a new packet with the TCP segments [from, to).
func (p packet) cut(from, to int) packet {
	payload, size := p[p.payloadAt():], p.segmentSize()
	part := slices.Concat(p[:p.payloadAt()], payload[from*size:min(to*size, len(payload))])
	if to-from == 1 {
		part[gsoTypeAt] = 0
	}
	binary.BigEndian.PutUint16(part[lengthAt:], uint16(len(part)-ipAt))
	binary.BigEndian.PutUint16(part[ipChecksumAt:], 0)
	binary.BigEndian.PutUint16(part[ipChecksumAt:], ^onesSum(0, part[ipAt:ipEnd]))

	tcp := part[ipEnd:]
	binary.BigEndian.PutUint32(tcp[sequenceAt:], binary.BigEndian.Uint32(tcp[sequenceAt:])+uint32(from*size))
	if to < p.segments() {
		tcp[flagsAt] &^= flagFIN | flagPSH
	}
	// With checksum offload, the field has only the sum of the pseudo header.
	binary.BigEndian.PutUint16(tcp[tcpChecksumAt:], onesSum(uint32(protocolTCP+len(tcp)), part[sourceAt:ipEnd]))
	return part
}

// onesSum adds an even number of bytes to sum, as in RFC 1071.
func onesSum(sum uint32, bytes []byte) uint16 {
	for pair := range slices.Chunk(bytes, 2) {
		sum += uint32(binary.BigEndian.Uint16(pair))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return uint16(sum)
}
