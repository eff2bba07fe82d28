package wire

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"testing"
	"time"
)

const (
	testSegment   = 1448
	testSequence  = math.MaxUint32 - 5000 // wraps within a large packet
	testPayloadAt = ipEnd + 32
)

var start = time.Unix(1000, 0)

// tcpPacket returns a packet from 10.0.1.1 to 10.0.1.2 with the flags FIN and PSH.
func tcpPacket(payload []byte) packet {
	p := append(make(packet, testPayloadAt), payload...)
	if len(payload) > testSegment {
		p[gsoTypeAt] = 1
		binary.NativeEndian.PutUint16(p[gsoSizeAt:], testSegment)
	}
	p[ipAt], p[protocolAt] = 0x45, protocolTCP
	copy(p[sourceAt:], []byte{10, 0, 1, 1, 10, 0, 1, 2})
	binary.BigEndian.PutUint32(p[ipEnd+sequenceAt:], testSequence)
	p[ipEnd+dataOffsetAt], p[ipEnd+flagsAt] = 8<<4, flagFIN|flagPSH
	return p
}

func offsetOf(p packet) int { return int(binary.BigEndian.Uint32(p[ipEnd+sequenceAt:]) - testSequence) }

// drain returns the packets of a line without delay.
func drain(l *line) (all []packet) {
	for p := l.receive(start); p != nil; p = l.receive(start) {
		all = append(all, p)
	}
	return all
}

func TestPacketsArriveInOrderAfterHalfTheRoundTrip(t *testing.T) {
	l := newLine(path{roundTrip: 10 * time.Millisecond, mtu: 1500})
	l.send(tcpPacket([]byte("a")), start)
	l.send(tcpPacket([]byte("b")), start.Add(time.Millisecond))
	for _, step := range []struct {
		at, wait time.Duration // wait is the time until the next packet
		payload  string
	}{
		{at: 4 * time.Millisecond, wait: time.Millisecond},
		{at: 5 * time.Millisecond, payload: "a"},
		{at: 5 * time.Millisecond, wait: time.Millisecond},
		{at: 9 * time.Millisecond, payload: "b"},
		{at: 9 * time.Millisecond, wait: idleWait},
	} {
		if got := l.untilNext(start.Add(step.at), idleWait); got != step.wait {
			t.Errorf("at %v: the next packet is due in %v, want %v", step.at, got, step.wait)
		}
		got := ""
		if p := l.receive(start.Add(step.at)); p != nil {
			got = string(p[testPayloadAt:])
		}
		if got != step.payload {
			t.Errorf("at %v: got the payload %q, want %q", step.at, got, step.payload)
		}
	}
}

func TestOnlyIPv4ArrivesWithSwappedAddresses(t *testing.T) {
	l := newLine(path{mtu: 1500})
	ipv6 := tcpPacket(nil)
	ipv6[ipAt] = 0x60
	for _, p := range []packet{ipv6, tcpPacket(nil)[:ipEnd-1], tcpPacket(nil)} {
		l.send(p, start)
	}
	got, want := drain(l), []byte{10, 0, 1, 2, 10, 0, 1, 1}
	if len(got) != 1 || !bytes.Equal(got[0][sourceAt:ipEnd], want) {
		t.Errorf("got the packets %v, want one with the addresses %v", got, want)
	}
}

func TestSegmentsAreLostSeparately(t *testing.T) {
	const packets, segments, loss = 2000, 44, 0.01
	payload := newObject(segments*testSegment-100, 1).Bytes(0, segments*testSegment-100)
	l, arrived := newLine(path{loss: loss, mtu: 1500}), 0
	for range packets {
		l.send(tcpPacket(payload), start)
		for _, p := range drain(l) {
			arrived += p.segments()
			from := offsetOf(p)
			if got := p[testPayloadAt:]; !bytes.HasPrefix(payload[from:], got) {
				t.Fatalf("the %d bytes at the offset %d are not those that were sent", len(got), from)
			}
		}
	}
	if got := 1 - float64(arrived)/(packets*segments); math.Abs(got-loss) > loss/10 {
		t.Errorf("got a loss of %v, want %v", got, loss)
	}
}

func TestCutMakesValidPackets(t *testing.T) {
	whole := tcpPacket(make([]byte, 4*testSegment+1))
	for _, c := range []struct{ from, to, bytes, flags int }{
		{from: 0, to: 1, bytes: testSegment},
		{from: 1, to: 4, bytes: 3 * testSegment},
		{from: 4, to: 5, bytes: 1, flags: flagFIN | flagPSH},
	} {
		p := whole.cut(c.from, c.to)
		for name, pair := range map[string][2]int{
			"size":                     {len(p), testPayloadAt + c.bytes},
			"segments":                 {p.segments(), c.to - c.from},
			"length in the IP header":  {int(binary.BigEndian.Uint16(p[lengthAt:])), 52 + c.bytes},
			"sum of the IP header":     {int(onesSum(0, p[ipAt:ipEnd])), 0xffff},
			"offset":                   {offsetOf(p), c.from * testSegment},
			"flags":                    {int(p[ipEnd+flagsAt]), c.flags},
			"sum of the pseudo header": {int(binary.BigEndian.Uint16(p[ipEnd+tcpChecksumAt:])), 0x1603 + protocolTCP + 32 + c.bytes},
		} {
			if pair[0] != pair[1] {
				t.Errorf("segments [%d, %d): %s: got %d, want %d", c.from, c.to, name, pair[0], pair[1])
			}
		}
	}
}

func TestSeedAndRoundChooseTheLostData(t *testing.T) {
	l := newLine(path{loss: 0.1, mtu: 1500})
	lost := func(seed, round uint64, acknowledgements int) (numbers []int) {
		l.seed(seed, round)
		for i := range 200 {
			for range acknowledgements {
				l.send(tcpPacket(nil), start)
			}
			drain(l)
			l.send(tcpPacket(make([]byte, testSegment)), start)
			if drain(l) == nil {
				numbers = append(numbers, i)
			}
		}
		return numbers
	}
	want := lost(1, 1, 0)
	if got := lost(1, 1, 3); !slices.Equal(got, want) {
		t.Errorf("with more acknowledgements the packets %v are lost, want %v", got, want)
	}
	if slices.Equal(lost(1, 2, 0), want) || slices.Equal(lost(2, 1, 0), want) {
		t.Errorf("another round or seed also loses the packets %v, want others", want)
	}
}
