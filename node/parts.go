package node

import (
	"context"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/checksums"
	"rookery/node/internal/copies"
	"rookery/node/internal/entries"
	"rookery/node/internal/fills"
	"rookery/node/internal/host"
	"rookery/node/internal/lists"
	"rookery/node/internal/remote"
	"rookery/node/internal/tiers"
	"rookery/node/internal/trees"
	"rookery/node/internal/uploads"
	"rookery/node/internal/validity"
	"rookery/node/internal/variants"
	"rookery/node/version"
)

// base holds the lower-level parts that the read path uses. Each part has its own package.
type base struct {
	host.Host
	validity *validity.Rules
	flights  *flight.Table
	entries  *entries.Cache
	remote   *remote.Nodes
	copies   *copies.Set
	trees    *trees.Trees
	tiers    *tiers.Records
	uploads  *uploads.Bytes
	fills    *fills.Cache
}

func newBase(o *Options, forFlights flight.Node) base {
	h := host.Host{
		Name: o.Name, Store: o.Store, Rings: host.NewRings(o.Name, o.Ring, o.AllZones, o.SharedSize),
		Gate: flight.NewGate(o.MaxWaiting, o.Metrics), Tasks: host.NewTasks(),
		Now: o.Now, Log: o.Log, Metrics: o.Metrics,
	}
	h.Rings.OwnsNothing = o.OwnsNothing
	b := base{Host: h, validity: &validity.Rules{Host: h, Purges: o.Purges}}
	b.flights = flight.New(flight.Options{
		Node: forFlights, Context: h.Tasks.Context, Store: o.Store, Purges: o.Purges, Gate: h.Gate, Now: o.Now,
		Bytes: o.FlightBytes, FinishBytes: o.FinishBytes, Transitions: o.Transitions,
	})
	o.Metrics.NewGauge("rookery_flights", func() float64 { return float64(b.flights.Load().Fetches) })
	o.Metrics.NewGauge("rookery_flight_bytes", func() float64 { return float64(b.flights.Load().Bytes) })
	b.entries = entries.New(h, b.validity, b.flights)
	b.remote = remote.New(h, b.validity, b.entries, b.flights, o.Peers)
	b.copies = copies.New(h, b.validity, b.entries, b.remote)
	b.trees = trees.New(h, b.validity, b.flights, b.remote, trees.Options{Zone: o.Zone, Outsiders: o.Outsiders})
	b.tiers = tiers.New(h, b.validity, b.entries, b.flights)
	b.uploads = uploads.New(h, b.validity, b.entries, b.remote)
	b.fills = fills.New(h, b.validity, b.entries, b.remote)
	return b
}

// assemble builds the parts of a node, from the lowest layer up. Each part receives only parts that already exist.
// Callbacks from lower parts to higher parts are set last.
func assemble(o *Options) *Node {
	forFlights := new(flightNode)
	b := newBase(o, forFlights)
	parts := version.Parts{
		Host: b.Host, Validity: b.validity, Entries: b.entries, Flights: b.flights, Remote: b.remote, Copies: b.copies,
		Tiers: b.tiers, Uploads: b.uploads,
	}
	replaced := version.NewReplacements(parts, o.Purge, o.Changed)
	versions := version.NewFinder(parts, replaced)
	queries := lists.New(b.Host, lists.Options{
		Validity: b.validity, Entries: b.entries, Remote: b.remote, Copies: b.copies, MarkFetches: versions.ObserveList,
		Changed: o.Changed, Replaced: replaced.EndListed,
		Announcer: o.Announcer, Owners: o.ListOwners, Bytes: o.DocumentBytes,
	})
	owner := &owner{base: b, versions: versions, lists: queries}
	owner.rechecks.last.Max = maxRechecks
	router := &router{
		base: b, replaced: replaced, lists: queries, owner: owner, lacksS3: o.LacksS3, offersS3: o.OffersS3,
	}
	derived := variants.New(b.Host, b.validity, b.entries, b.flights, b.remote, router.read)
	derived.UseDeriver(o.Deriver)
	verifier := checksums.New(b.Host, checksums.Options{
		Validity: b.validity, Flights: b.flights, Read: router.read, EndDamaged: replaced.EndDamaged,
	})

	sources := []byteSource{b.tiers.OpenHeld, b.remote.OpenBytes, b.tiers.Open}
	*forFlights = flightNode{base: b, versions: versions, replaced: replaced, verifier: verifier, sources: sources}
	b.remote.Local, owner.variants = owner.perform, derived
	return &Node{parts: b, lists: queries, owner: owner, router: router, variants: derived}
}

// byteSource opens bytes of an object from a source that is tried before S3. The part's version has a strong ETag. The
// function may return the whole part, or only its first bytes. It returns nil if the source lacks the first byte or
// fails, and the caller then tries the next source. Each source applies its own timeout. Several readers may wait for
// the bytes, so the source must cancel its request only when the node closes, and not when ctx ends. ctx is used only
// for tracing.
type byteSource func(ctx context.Context, p *flight.Part) *flight.Get

// flightNode implements flight.Node. It forwards each call from package flight to the part that is responsible for it.
type flightNode struct {
	base
	versions *version.Finder
	replaced *version.Replacements
	verifier *checksums.Verifier
	sources  []byteSource // tried in this order, before S3
}

// PurgeMark implements flight.Node.
func (f *flightNode) PurgeMark(key object.Key, info *object.Info) object.PurgeIndex {
	return f.validity.PurgeMark(key, info)
}

// AwaitBytes implements flight.Node.
func (f *flightNode) AwaitBytes(ctx context.Context, key object.Key, size, from, to int64) bool {
	return f.versions.AwaitBytes(ctx, key, size, from, to)
}

// DropInfo implements flight.Node.
func (f *flightNode) DropInfo(key object.Key, v object.Version) { f.replaced.HandleGone(key, v) }

// EndDamaged implements flight.Node.
func (f *flightNode) EndDamaged(key object.Key, v object.Version, sum object.Field) {
	f.replaced.EndDamaged(key, v, sum)
}

// VerifyLater implements flight.Node.
func (f *flightNode) VerifyLater(key object.Key, pin object.Pin, info *object.Info) {
	f.verifier.VerifyLater(key, pin, info)
}

// KeepHot implements flight.Node.
func (f *flightNode) KeepHot(key object.Key, info *object.Info, body []byte, changes uint64) {
	if f.Rings.Owns(key, 0, info.Size) {
		f.entries.PutHot(key, info, body, changes)
	}
}

// OpenWithoutS3 implements flight.Node. It returns the bytes from the first source that has any. It tries no source for
// a version without a strong ETag, because no source could prove that its bytes belong to that version.
func (f *flightNode) OpenWithoutS3(
	ctx context.Context, key object.Key, pin object.Pin, mark object.PurgeIndex, from, to int64,
) (*flight.Get, int64) {
	if !pin.Strong() {
		return nil, 0
	}
	p := &flight.Part{Key: key, Pin: pin, PurgeMark: mark, From: from, To: to}
	for _, source := range f.sources {
		if get := source(ctx, p); get != nil {
			return get, from + get.Length
		}
	}
	return nil, 0
}
