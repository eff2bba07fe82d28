package history

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// Change records that a node found its cached version replaced: the first replica answered with a different strong
// ETag, or with a 404.
type Change struct {
	Key      object.Key
	OriginID uint64
	Node     string
	Cached   int // the version that the node had
	Version  int // the version in S3; it may be a deletion
	At       Moment
	// Order is the purge that the node ordered at once, or was already waiting for; nil if there was none.
	Order *Order
	// AskedAgain means that the node sent another request at once, as it does if a HEAD disagrees with the cache. That
	// request's response decides about the purge.
	AskedAgain bool
}

// Order is a purge that a node ordered because it found a version replaced.
type Order struct {
	Key  object.Key
	Node string
	// Informed means that the node could determine whether a complete purge covered its cached version: it had a
	// lease, the version was from its council and newer than all merged marks, and S3 had not just failed.
	Informed bool
	// Unprompted means that the node had not just received an answer about the object from S3 or another node.
	Unprompted bool
	// AfterAbsence means that another node had just answered with a 404, which it may have cached.
	AfterAbsence bool
	// Ended is when answers could stop waiting: the purge was complete, had failed, or had taken 250 ms.
	Invoked, Ended, Completed Moment
	// Via describes the last answer that the node received, for reports.
	Via string
}

// Changes counts the changes that nodes found, and their purges.
type Changes struct {
	// Checked changes bind all reads after the first answer with the new version. Excused changes do not, because
	// their purge failed or took too long. Unanswered changes reached no client. Shared changes were left to
	// the purge of another request, which binds later reads when it is complete.
	Checked, Excused, Unanswered, Shared int
	// Unpurged are the changes, of any of these kinds, for which the node neither ordered a purge nor asked again.
	Unpurged int
	// Orders counts the purges. Repeated counts those that followed another purge without a change in S3 in
	// between.
	Orders, Repeated int
}

func (c Changes) String() string {
	return fmt.Sprintf("changes found: %d checked, %d excused by a late purge, %d without an answer, "+
		"%d left to another purge; %d had no purge; %d purges, %d of them repeated",
		c.Checked, c.Excused, c.Unanswered, c.Shared, c.Unpurged, c.Orders, c.Repeated)
}

// Change records a change. Its Order and AskedAgain may be set until Check is called.
func (r *Recorder) Change(c *Change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changes = append(r.changes, c)
}

// Order records a node's purge when it has ended.
func (r *Recorder) Order(o *Order) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.orders = append(r.orders, o)
}

// objectPurge returns a complete purge of one object.
func objectPurge(key object.Key, invoked, completed Moment, via string) *Purge {
	return &Purge{
		Scopes:  []purge.Scope{{Kind: purge.Object, Bucket: key.Bucket, Name: key.Name}},
		Invoked: invoked, Completed: completed, Via: via,
	}
}

// fetch identifies the answers that a node gave with a version that S3 had just sent it.
type fetch struct {
	key      object.Key
	originID uint64
	node     string
	version  int
}

// fetchedAnswers returns the answers of each fetch, in the order in which they were given.
func (r *Recorder) fetchedAnswers() map[fetch][]*Get {
	all := make(map[fetch][]*Get)
	for i := range r.gets {
		if g := &r.gets[i]; g.FetchedBy != "" {
			f := fetch{g.Key, g.OriginID, g.FetchedBy, g.Version}
			all[f] = append(all[f], g)
		}
	}
	for _, gets := range all {
		slices.SortFunc(gets, func(a, b *Get) int { return cmp.Compare(a.Answered, b.Answered) })
	}
	return all
}

// firstAnswer returns the first answer that a change caused, or nil.
func (r *Recorder) firstAnswer(answers map[fetch][]*Get, c *Change) *Get {
	f, last := fetch{c.Key, c.OriginID, c.Node, c.Version}, c.At
	if r.overwrites[c.Key][c.Version-1].Deleted {
		f.version = 0
	}
	if c.Order != nil {
		last = max(last, c.Order.Ended)
	}
	gets := answers[f]
	i := sort.Search(len(gets), func(i int) bool { return gets[i].Answered > c.At })
	for i < len(gets) && gets[i].Sent < c.At { // it was already on its way, so an earlier response of S3 caused it
		i++
	}
	if i < len(gets) && gets[i].Invoked < last {
		return gets[i]
	}
	return nil
}

// orderBefore returns the purge that a node ordered when it found the same change again, before it gave the answer
// g. This happens when a GET follows the HEAD for an upload. It returns nil if there is no such purge, or if g is
// nil.
func (r *Recorder) orderBefore(g *Get, c *Change) *Order {
	for _, again := range r.changes {
		isSame := again.Key == c.Key && again.OriginID == c.OriginID &&
			again.Node == c.Node && again.Version == c.Version
		if g != nil && isSame && again.Order != nil && c.At < again.At && again.At < g.Answered {
			return again.Order
		}
	}
	return nil
}

// endedOrder returns a purge that the node of a change ordered after S3 had the new version, and that had ended before
// the answer g. It covers all older versions, so g need not wait for a further purge. It returns nil if there is none.
func (r *Recorder) endedOrder(g *Get, c *Change) *Order {
	written := r.overwrites[c.Key][c.Version-1].Completed
	for _, o := range r.orders {
		if o.Key == c.Key && o.Node == c.Node && written < o.Invoked && o.Ended < g.Answered {
			return o
		}
	}
	return nil
}

// hasOpenPurge reports whether a hard purge of a change's cached version was requested before the moment at, and was
// not complete when the node found the change. Such a purge can remove the version from the node between S3's response
// and the node's decision, so that the node orders no purge of its own.
func (r *Recorder) hasOpenPurge(c *Change, at Moment) bool {
	cached := r.overwrites[c.Key][c.Cached-1]
	open := newBinding()
	addIfOpen := func(p *Purge) {
		isComplete := p.Completed != 0 && p.Completed < c.At
		if !p.Soft && !isComplete && cached.Invoked < p.Invoked && p.Invoked < at {
			open.add(p)
		}
	}
	for i := range r.purges {
		addIfOpen(&r.purges[i])
	}
	for _, o := range r.orders {
		addIfOpen(o.purge())
	}
	return open.over(c.Key, cached.Tags) != nil
}

// checkChanges checks that answers waited for the purges of changes. It returns a purge for each answer that binds
// later reads. If the node ordered no purge and no other purge is open, the answer still binds reads of the object,
// but not cached lists, because only a purge invalidates those.
func (r *Recorder) checkChanges(v *Summary) (binding []*Purge) {
	answers := r.fetchedAnswers()
	for _, c := range r.changes {
		g, o := r.firstAnswer(answers, c), c.Order
		if o == nil {
			o = r.orderBefore(g, c)
		}
		if g != nil && o != nil && g.Answered < o.Ended {
			o = cmp.Or(r.endedOrder(g, c), o)
		}
		if o == nil && !c.AskedAgain {
			v.Changes.Unpurged++
		}
		switch {
		case g == nil:
			v.Changes.Unanswered++
		case o == nil && r.hasOpenPurge(c, g.Answered):
			v.Changes.Shared++
		case o == nil || o.Completed != 0 && o.Completed < g.Answered:
			v.Changes.Checked++
			via := fmt.Sprintf("%s found version %d at %d, and a client got it", c.Node, c.Version, c.At)
			p := objectPurge(c.Key, r.overwrites[c.Key][c.Version-1].Completed, g.Answered, via)
			p.sparesLists = o == nil
			binding = append(binding, p)
		case g.Answered < o.Ended:
			why := fmt.Sprintf("the answer at %d did not wait for the purge of the replaced version", g.Answered)
			v.Violations = append(v.Violations, Violation{Get: *g, Purge: o.purge(), Why: why})
		default:
			v.Changes.Excused++
		}
	}
	return binding
}

func (o *Order) purge() *Purge {
	return objectPurge(o.Key, o.Invoked, o.Completed, "ordered by "+o.Node)
}

// checkOrders checks that each purge had a reason, and returns the complete ones.
func (r *Recorder) checkOrders(v *Summary) (complete []*Purge) {
	slices.SortFunc(r.orders, func(a, b *Order) int { return cmp.Compare(a.Invoked, b.Invoked) })
	earlier := make(map[object.Key][]*Order)
	for _, o := range r.orders {
		before := earlier[o.Key]
		earlier[o.Key] = append(before, o)
		v.Changes.Orders++
		if len(before) > 0 && !r.isReplaced(o.Key, before[len(before)-1].Invoked, o.Invoked) {
			v.Changes.Repeated++
		}
		if why := r.needless(o, before); why != "" {
			v.Violations = append(v.Violations, Violation{
				Get: Get{Key: o.Key, Node: o.Node, Via: o.Via, Invoked: o.Invoked, Completed: o.Ended}, Why: why,
			})
		}
		if o.Completed != 0 {
			complete = append(complete, o.purge())
		}
	}
	return complete
}

// needless returns why a node should not have ordered a purge, or "". Two nodes may find the same
// change before either has applied the other's purge.
func (r *Recorder) needless(o *Order, before []*Order) string {
	if o.Unprompted {
		return "a purge was ordered without an answer about the object"
	}
	if !r.isReplaced(o.Key, 0, o.Invoked) {
		return "a purge was ordered, but the first replica has never replaced a strong ETag"
	}
	for _, p := range slices.Backward(before) {
		if !o.Informed || r.isReplaced(o.Key, p.Invoked, o.Invoked) ||
			o.AfterAbsence && r.isCreated(o.Key, p.Invoked, o.Invoked) {
			break
		}
		if p.Completed != 0 && p.Completed < o.Invoked {
			return fmt.Sprintf("a purge was ordered for the change that %s had purged at %d–%d",
				p.Node, p.Invoked, p.Completed)
		}
	}
	return ""
}

// isReplaced reports whether the first replica replaced or deleted a strong ETag between two moments.
func (r *Recorder) isReplaced(key object.Key, from, to Moment) bool {
	all := r.overwrites[key]
	return slices.ContainsFunc(all[versionAt(all, from):versionAt(all, to)],
		func(o Overwrite) bool { return o.ReplacesETag })
}

// isCreated reports whether a deleted object was written again between two moments.
func (r *Recorder) isCreated(key object.Key, from, to Moment) bool {
	all := r.overwrites[key]
	for i := max(versionAt(all, from), 1); i < versionAt(all, to); i++ {
		if all[i-1].Deleted && !all[i].Deleted {
			return true
		}
	}
	return false
}
