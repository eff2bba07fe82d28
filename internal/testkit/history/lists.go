package history

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"rookery/internal/object"
)

// Page is one answer of S3 to a list. Several clients may get it.
type Page struct {
	// OriginID identifies the S3 bucket. The page does not bind reads from other S3 buckets.
	OriginID uint64
	Entries  []Entry
	// Received is when each node had applied the page's message. Set it with Recorder.Receive.
	Received map[string]Moment
	// Announced is when the sender stopped waiting for the other nodes.
	Announced Moment
}

// Entry is an object in a page.
type Entry struct {
	Key     *object.Key
	Version int
}

// Transfer is an answer about an object that one node gave another. The receiver may have cached it.
type Transfer struct {
	Key      object.Key
	Version  int
	From, To string
	// Requested is when the request arrived at From.
	Requested Moment
}

// Lists counts the reads that began after a client had got a list of their object.
type Lists struct {
	// Given is how often a client got a list.
	Given int
	// Checked counts the reads whose nodes had all received the newest list in time, and Excused the others. An
	// excused read is still checked against earlier lists.
	Checked, Excused int
	// Older are the excused reads that did get an older version.
	Older int
}

func (l Lists) String() string {
	return fmt.Sprintf("reads after %d lists: %d checked, %d excused by a silent node (%d of them older than the list)",
		l.Given, l.Checked, l.Excused, l.Older)
}

// given records that a client got a page.
type given struct {
	page *Page
	at   Moment
}

// Receive records that a node has applied a page's message.
func (r *Recorder) Receive(p *Page, node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.Received == nil {
		p.Received = make(map[string]Moment)
	}
	p.Received[node] = r.Now()
}

// List records that a client has got a page.
func (r *Recorder) List(p *Page) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lists = append(r.lists, given{p, r.Now()})
}

// Transfer records an answer between nodes.
func (r *Recorder) Transfer(t Transfer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.transfers == nil {
		r.transfers = make(map[objectVersion][]Transfer)
	}
	v := objectVersion{t.Key, t.Version}
	r.transfers[v] = append(r.transfers[v], t)
}

type objectVersion struct {
	key     object.Key
	version int
}

// listed is the version of an object in a list that a client got.
type listed struct {
	given
	version int
}

// checkLists checks that no read is older than a list that a client had got before. The gets are sorted.
func (r *Recorder) checkLists(v *Summary) {
	v.Lists.Given = len(r.lists)
	byKey := make(map[object.Key][]listed) // in order of version; the keys include the origin ID
	lists := r.lists
	for i := range r.gets {
		g := &r.gets[i]
		for ; len(lists) > 0 && lists[0].at < g.Invoked; lists = lists[1:] {
			for _, e := range lists[0].page.Entries {
				key := *e.Key
				key.OriginID = lists[0].page.OriginID
				all := byKey[key]
				at := sort.Search(len(all), func(i int) bool { return all[i].version > e.Version })
				byKey[key] = slices.Insert(all, at, listed{lists[0], e.Version})
			}
		}
		key := g.Key
		key.OriginID = g.OriginID
		if all := byKey[key]; len(all) > 0 && len(g.Route) > 0 && g.Wrong == "" {
			r.checkListed(v, g, all)
		}
	}
}

// checkListed checks one read against the lists before it.
func (r *Recorder) checkListed(v *Summary, g *Get, lists []listed) {
	isOlder := false
	for _, l := range slices.Backward(lists) {
		if served(r.overwrites[g.Key], *g, l.version) == "" {
			break
		}
		isOlder = true
		if !l.isMissedBy(g.Route) && !r.cameFromSilentNode(g, l.page) {
			why := fmt.Sprintf("version %d was served by %v after a list with version %d, received %v",
				g.Version, g.Route, l.version, l.page.Received)
			v.Violations = append(v.Violations, Violation{Get: *g, Why: fmt.Sprintf("%s, given at %d", why, l.at)})
			v.Lists.Checked++
			return
		}
	}
	switch {
	case isOlder:
		v.Lists.Excused++
		v.Lists.Older++
	case lists[len(lists)-1].isMissedBy(g.Route):
		v.Lists.Excused++
	default:
		v.Lists.Checked++
	}
}

// isMissedBy reports whether one of the nodes had not received the message when the client got the list.
func (l given) isMissedBy(nodes []string) bool {
	return slices.ContainsFunc(nodes, func(node string) bool { return !l.page.isReceived(node, l.at) })
}

func (p *Page) isReceived(node string, before Moment) bool {
	at := p.Received[node]
	return at != 0 && at < before
}

// cameFromSilentNode reports whether a read's version can have reached one of its nodes from a silent node,
// directly or through others, too late for the page's message to invalidate it. A node is silent from when the
// sender stops waiting for it until it receives the message.
func (r *Recorder) cameFromSilentNode(g *Get, p *Page) bool {
	transfers := r.transfers[objectVersion{g.Key, g.Version}]
	slices.SortFunc(transfers, func(a, b Transfer) int { return cmp.Compare(a.Requested, b.Requested) })
	tainted := make(map[string]bool)
	for _, t := range transfers {
		isSilent := !p.isReceived(t.From, max(p.Announced, t.Requested))
		if t.Requested < g.Completed && p.isReceived(t.To, t.Requested) && (isSilent || tainted[t.From]) {
			tainted[t.To] = true
		}
	}
	return slices.ContainsFunc(g.Route, func(node string) bool { return tainted[node] })
}
