package council

import (
	"cmp"
	"errors"
	"slices"
)

var errTwoCouncils = errors.New("nodes of another council are running")

// inOtherCouncils returns the sorted names of the running nodes that announce a different council than the argument
// own. Purges do not reach these nodes, so no purge is complete while any such node is running.
func (c *Council) inOtherCouncils(own [16]byte) (names []string) {
	for _, m := range c.directory() {
		if own != [16]byte{} && m.Council != [16]byte{} && m.Council != own && !m.Failed && m.Name != c.o.Name {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return names
}

// withOtherCouncils marks the reports as incomplete if nodes of other councils are running, and lists those nodes as
// pending. It skips nil reports.
func (c *Council) withOtherCouncils(reports ...*Report) {
	own, _, _ := c.current()
	others := c.inOtherCouncils(own.council)
	for _, r := range reports {
		if r == nil || r.Number == 0 || len(others) == 0 {
			continue
		}
		r.Complete = false
		r.Nodes = slices.DeleteFunc(r.Nodes, func(n Progress) bool { return slices.Contains(others, n.Name) })
		for _, name := range others {
			r.Nodes = append(r.Nodes, Progress{Name: name})
		}
		slices.SortFunc(r.Nodes, func(a, b Progress) int { return cmp.Compare(a.Name, b.Name) })
	}
}
