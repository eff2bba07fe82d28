package savings

import (
	"encoding/binary"
	"errors"

	"rookery/internal/lib/wire"
)

const (
	// maxAccounts is how many prefixes a record has entries for.
	maxAccounts = 1000
	// maxRecordBytes bounds a record, so that the records of maxHours and maxDays and the copies of
	// other ledgers take less than 64 MiB.
	maxRecordBytes = 64 << 10
	recordFormat   = 1
)

var errRecord = errors.New("malformed record of the savings ledger")

// encode returns a period as a record of at most maxRecordBytes.
func (p period) encode() []byte { return p.encodeWithin(maxRecordBytes) }

// encodeWithin returns a period as a record that is not too large. Prefixes that do not fit are counted in the
// rest of their bucket.
func (p period) encodeWithin(maxBytes int) []byte {
	for most := maxAccounts; ; most = most * 3 / 4 {
		if b := p.largest(most).append(nil); len(b) <= maxBytes {
			return b
		}
	}
}

// An entry has a bit for each of 64 figures. An account with further figures has further entries, with the next page
// number. These leave their first sharedBits unused, which is part of the stored format.
const (
	sharedBits  = 24
	pageFigures = 64 - sharedBits
)

// append appends the format and then the entries of each account.
func (p period) append(dst []byte) []byte {
	dst = append(dst, recordFormat)
	for account, counts := range p {
		for page := 0; page*pageFigures+sharedBits < len(counts); page++ {
			dst = appendEntry(dst, account, &counts, page)
		}
	}
	return dst
}

// appendEntry appends the page number and Rest in one byte, the account's names, a bit for each figure of the page that
// is not zero, and the values of these figures. It appends nothing if all are zero.
func appendEntry(dst []byte, account Account, counts *Counts, page int) []byte {
	first, flags := min(page, 1)*sharedBits, byte(page<<1)
	figures := counts[page*pageFigures+first : min(page*pageFigures+64, len(counts))]
	var present uint64
	for i, n := range figures {
		if n != 0 {
			present |= 1 << (first + i)
		}
	}
	if present == 0 {
		return dst
	}
	if account.Rest {
		flags |= 1
	}
	dst = wire.AppendText(wire.AppendText(append(dst, flags), account.Bucket), account.Prefix)
	dst = binary.AppendUvarint(dst, present)
	for _, n := range figures {
		if n != 0 {
			dst = binary.AppendUvarint(dst, n)
		}
	}
	return dst
}

// decodePeriod decodes a record. It skips figures that only a later release has.
func decodePeriod(b []byte) (period, error) {
	if len(b) == 0 || b[0] != recordFormat {
		return nil, errRecord
	}
	d, p := wire.NewReader(b[1:]), period{}
	for len(d.Rest()) > 0 {
		flags := d.Byte()
		account := Account{Rest: flags&1 == 1, Bucket: d.Text(), Prefix: d.Text()}
		var counts Counts
		present := d.Uvarint()
		for i := int(flags>>1) * pageFigures; present != 0; i, present = i+1, present>>1 {
			if present&1 == 0 {
				continue
			}
			if n := d.Uvarint(); i < len(counts) {
				counts[i] = n
			}
		}
		p.add(account, counts)
	}
	if d.Failed() {
		return nil, errRecord
	}
	return p, nil
}
