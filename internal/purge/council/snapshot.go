package council

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/wire"
)

// snapshotVersion is the first byte of a snapshot and identifies its layout.
const snapshotVersion = 1

var errSnapshot = errors.New("malformed snapshot")

// encode returns a snapshot of the state machine. The caller holds mu.
func (m *machine) encode() []byte {
	b := []byte{snapshotVersion}
	b = binary.LittleEndian.AppendUint64(b, uint64(m.lease))
	b = binary.LittleEndian.AppendUint64(b, uint64(m.largest))
	ids := m.register.before(m.recent.ids)
	b = binary.AppendUvarint(b, uint64(len(ids)))
	for _, id := range ids {
		o := m.recent.byID[id]
		b = wire.AppendText(b, id)
		b = binary.LittleEndian.AppendUint64(b, o.number)
		b = append(b, o.sum[:]...)
		b = append(b, 0)
		if o.soft {
			b[len(b)-1] = 1
		}
	}
	return m.state.AppendSnapshot(b)
}

// decode replaces the state machine's content with a snapshot. Restored purges take effect for readers at once, so
// decode restores them last, after the rest of the snapshot has been decoded without an error. The caller holds mu.
func (m *machine) decode(b []byte) error {
	r := wire.NewReader(b)
	if version := r.Byte(); version != snapshotVersion {
		return fmt.Errorf("%w: version %d", errSnapshot, version)
	}
	lease, largest := time.Duration(r.Uint64()), time.Duration(r.Uint64())
	var all recentPurges
	facts := register{}
	for range r.Count() {
		id := r.Text()
		o := recentPurge{number: r.Uint64()}
		copy(o.sum[:], r.Next(16))
		o.soft = r.Byte() == 1
		if r.Failed() {
			break
		}
		if text, isRegister := strings.CutPrefix(id, registerID); isRegister {
			readFacts([]byte(text), func(f fact, number uint64) { facts[f] = number })
			continue
		}
		all.put(id, o)
	}
	if r.Failed() {
		return errSnapshot
	}
	if err := m.state.Restore(r.Rest()); err != nil {
		return fmt.Errorf("restore the floors: %w", err)
	}
	m.recent, m.lease, m.largest, m.leaseless = all, lease, largest, nil
	m.register = facts
	return nil
}

// snapshot is an encoded state machine that raft can write.
type snapshot []byte

// Persist implements raft.FSMSnapshot.
func (s snapshot) Persist(to raft.SnapshotSink) error {
	if _, err := to.Write(s); err != nil {
		return errors.Join(err, to.Cancel())
	}
	return to.Close()
}

// Release implements raft.FSMSnapshot.
func (s snapshot) Release() {}
