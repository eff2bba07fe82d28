package flight

import "context"

// recordAccount counts the records of a tier in the budget. No bucket can have this name.
const recordAccount = "/records"

// RecordMemory is a quarter of the budget, for records of a tier. Reads and writes have one each, so that a slow tier
// delays no read. The rest stays for fetches, which both of them need to go on. Safe for concurrent use.
type RecordMemory struct {
	heldShare
	budget *Budget
}

// NewRecordMemory returns a new share of the table's memory.
func (t *Table) NewRecordMemory() *RecordMemory {
	return &RecordMemory{newHeldShare(t.budget.max / 4), t.budget}
}

// Max returns the size of the largest object that fits.
func (m *RecordMemory) Max() int64 { return m.max }

// Hold reserves memory for a record with an object of that size. It waits for it, and returns nil if ctx ends first.
// The caller calls free when it has dropped the record.
func (m *RecordMemory) Hold(ctx context.Context, size int64) (free func()) {
	if m.free.Acquire(ctx, size) != nil {
		return nil
	}
	if m.budget.Acquire(ctx, recordAccount, size) != nil {
		m.free.Release(size)
		return nil
	}
	return func() { m.release(size) }
}

// TryHold is like Hold, but does not wait.
func (m *RecordMemory) TryHold(size int64) (free func()) {
	if !m.free.TryAcquire(size) {
		return nil
	}
	if !m.budget.Extend(recordAccount, size) {
		m.free.Release(size)
		return nil
	}
	return func() { m.release(size) }
}

func (m *RecordMemory) release(size int64) {
	m.budget.Release(recordAccount, size)
	m.free.Release(size)
}
