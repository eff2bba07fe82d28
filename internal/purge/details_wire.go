package purge

import (
	"encoding/binary"
	"time"

	"rookery/internal/lib/wire"
)

// The first byte of encoded details has the cause and these flags.
const (
	causeBits = 0x0f
	withSize  = 0x10
	withTime  = 0x20
	// withOrigin says that the version's text ends with the origin.
	withOrigin = 0x40
	resets     = 0x80
)

const originBytes = 8

// Append appends the details as the council's log and the journal of events store them. Times keep their milliseconds.
func (d *Details) Append(b []byte) []byte {
	first := len(b)
	b = append(b, byte(d.Cause)&causeBits)
	if d.HasSize {
		b[first] |= withSize
		b = binary.AppendVarint(b, d.Size)
	}
	if !d.Time.IsZero() {
		b[first] |= withTime
		b = binary.AppendVarint(b, d.Time.UnixMilli())
	}
	if d.Resets {
		b[first] |= resets
	}
	version := d.Version
	if d.Origin != 0 {
		b[first] |= withOrigin
		if len(version) > MaxDetailBytes-originBytes {
			version = ""
		}
		version = string(binary.BigEndian.AppendUint64([]byte(version), d.Origin))
	}
	for _, text := range [...]string{d.ETag, d.Sequencer, version} {
		if len(text) > MaxDetailBytes {
			text = ""
		}
		b = wire.AppendText(b, text)
	}
	return b
}

// ReadDetails reads what Append has written.
func ReadDetails(r *wire.Reader) Details {
	first := r.Byte()
	d := Details{Cause: Cause(first & causeBits), HasSize: first&withSize != 0, Resets: first&resets != 0}
	if d.HasSize {
		d.Size = r.Varint()
	}
	if first&withTime != 0 {
		d.Time = time.UnixMilli(r.Varint()).UTC()
	}
	d.ETag, d.Sequencer, d.Version = r.Text(), r.Text(), r.Text()
	if max(len(d.ETag), len(d.Sequencer), len(d.Version)) > MaxDetailBytes {
		r.Fail()
	}
	if at := len(d.Version) - originBytes; first&withOrigin != 0 && at >= 0 {
		d.Version, d.Origin = d.Version[:at], binary.BigEndian.Uint64([]byte(d.Version[at:]))
	}
	return d
}
