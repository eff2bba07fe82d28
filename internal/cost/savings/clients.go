package savings

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"rookery/internal/object"
)

// A node has a second ledger, whose accounts have a client in place of the prefix. It counts a client's requests where
// they arrive. The node that sends a request to S3 charges it to the client whose read has started it. Some requests
// have no such client. Apportion divides these by how much each client needed S3.

// OfClients is the Options.Depth of a ledger of clients. Its keys are "" for anonymous clients, and otherwise a name,
// with a zero byte and the issuer if there is one.
const OfClients = -1

// MaxClients is how many pairs of a client and a bucket have counts of their own.
const MaxClients = maxAccounts

// CountMiss counts a client's request that needed S3, and the bytes that it got from there.
func (l *Ledger) CountMiss(bucket, client string, isList bool, bytes int64) {
	requests := S3Gets
	if isList {
		requests = S3Lists
	}
	l.count(bucket, client, requests, S3Bytes, bytes)
}

// Charged are requests to S3 that a client has caused, and their bytes.
type Charged struct{ Gets, Heads, Bytes uint64 }

// A ledger of clients has no causes, and keeps Charged in their room.
const (
	chargedGets = firstCause + iota
	chargedHeads
	chargedBytes
)

// IsCharged reports whether requests with a cause are charged to the client in whose name they are sent. A guess is
// charged when a client uses it.
func IsCharged(cause object.Cause) bool {
	isOwnWork := cause == object.CauseCheck || cause == object.CausePrewarm || cause == object.CausePrefetch
	return !isOwnWork && Causes[cause].Item != ""
}

// CountCharged charges requests and bytes to a client.
func (l *Ledger) CountCharged(bucket, client string, more Charged) {
	c := l.live.hold(accountOf(bucket, client, l.live.depth))
	defer l.live.release()
	c[chargedGets].Add(more.Gets)
	c[chargedHeads].Add(more.Heads)
	c[chargedBytes].Add(more.Bytes)
}

// Payer is a client, or a group of requests that belongs to no single one.
type Payer struct {
	Kind         PayerKind
	Name, Issuer string // only for Named
}

// PayerKind tells clients from groups.
type PayerKind string

// The kinds of payers.
const (
	Named     PayerKind = "client"
	Anonymous PayerKind = "anonymous"
	Nodes     PayerKind = "nodes"   // their own requests to S3, and their hours
	Others    PayerKind = "others"  // clients beyond MaxClients, and those of hidden buckets
	Unknown   PayerKind = "unknown" // requests that no ledger of clients has
)

func payerOf(a Account, isVisible bool) Payer {
	switch {
	case a.Rest || !isVisible:
		return Payer{Kind: Others}
	case a.Prefix == "":
		return Payer{Kind: Anonymous}
	}
	name, issuer, _ := strings.Cut(a.Prefix, "\x00")
	return Payer{Kind: Named, Name: name, Issuer: issuer}
}

// demand is what one payer has read in a bucket.
type demand struct {
	payer  Payer
	counts Counts
}

// Shares has each payer's part of the figures.
type Shares map[Payer]*Counts

func (s Shares) add(p Payer, f Figure, n uint64) {
	if n == 0 {
		return
	}
	if s[p] == nil {
		s[p] = new(Counts)
	}
	s[p][f] += n
}

// Apportion divides a sum ByBucket among the clients, whose sum is ByPrefix. The shares add up exactly in all figures
// of a bill. sees reports whether a bucket's clients may be named. The clients should be added up later than the
// buckets, because requests that only the buckets have count as Unknown.
func Apportion(buckets, clients Sum, sees func(bucket string) bool) Shares {
	demands := map[string][]demand{}
	for a, counts := range clients[0].largest(MaxClients) {
		if a != (Account{}) {
			demands[a.Bucket] = append(demands[a.Bucket], demand{payerOf(a, sees(a.Bucket)), counts})
		}
	}
	shares := Shares{}
	for a, total := range buckets[0] {
		all := demands[a.Bucket]
		slices.SortFunc(all, func(a, b demand) int { // so that rounding gives the same result each time
			return cmp.Or(cmp.Compare(a.payer.Name, b.payer.Name), slices.Compare(a.counts[:], b.counts[:]))
		})
		shares.divideBucket(&total, append(all, unknownDemand(&total, all)))
	}
	return shares
}

// servedFigures count responses to clients.
var servedFigures = []Figure{
	HotRequests, DiskRequests, PeerRequests, OriginRequests, OtherRequests, ListRequests, NotFoundRequests,
	RedisRequests, ConfirmedRequests, HotBytes, DiskBytes, PeerBytes, OriginBytes, OtherBytes, ListBytes, RedisBytes,
}

func unknownDemand(total *Counts, known []demand) demand {
	var c Counts
	for _, f := range servedFigures {
		c[f] = total[f] - min(total[f], sumOf(known, f))
	}
	c[S3Gets] = c[OriginRequests] + c[ConfirmedRequests] + c[NotFoundRequests]
	c[S3Lists], c[S3Bytes] = c[ListRequests], c[OriginBytes]+c[ListBytes]
	return demand{Payer{Kind: Unknown}, c}
}

func sumOf(all []demand, figures ...Figure) (sum uint64) {
	for i := range all {
		for _, f := range figures {
			sum += all[i].counts[f]
		}
	}
	return sum
}

func (s Shares) divideBucket(total *Counts, all []demand) {
	for _, f := range servedFigures {
		s.divide(f, total[f], all, f)
	}
	own := ownWork(total, all)
	charged := map[Figure]Figure{S3Gets: chargedGets, S3Heads: chargedHeads, S3Bytes: chargedBytes}
	for i := range all { // what was charged does not count again as a need
		c := &all[i].counts
		c[S3Gets] -= min(c[S3Gets], c[chargedGets]+c[chargedHeads])
		c[S3Bytes] -= min(c[S3Bytes], c[chargedBytes])
	}
	for f, by := range map[Figure][]Figure{
		S3Gets: {S3Gets}, S3Heads: {S3Gets}, S3Lists: {S3Lists}, S3Bytes: {S3Bytes},
		ZoneBytes: {PeerBytes, OriginBytes}, S3Errors: nil, S3FailedReads: nil, S3FailedLists: nil, NodeSeconds: nil,
	} {
		s.add(Payer{Kind: Nodes}, f, own[f])
		rest := total[f] - own[f]
		if known, ok := charged[f]; ok {
			amount := min(rest, sumOf(all, known))
			s.divide(f, amount, all, known)
			rest -= amount
		}
		s.divide(f, rest, all, by...)
	}
}

// ownWork returns the part of a bucket's requests to S3 that stays with the nodes. It includes the failed ones, which
// are free. A cause does not tell GETs from HEADs, so the nodes get those that were not charged to clients, the GETs
// first. A client's list causes at most one that succeeds.
func ownWork(total *Counts, all []demand) (own Counts) {
	checks, warmed := total.Caused(object.CauseCheck), total.Caused(object.CausePrewarm)
	_, wasted := total.Guesses()
	uncharged := func(f, charged Figure) uint64 { return total[f] - min(sumOf(all, charged), total[f]) }
	reads := total[S3FailedReads] + checks.Requests - checks.Lists + warmed.Requests + wasted.Requests
	own[S3Gets] = min(reads, uncharged(S3Gets, chargedGets))
	own[S3Heads] = min(reads-own[S3Gets], uncharged(S3Heads, chargedHeads))
	bytes := checks.Bytes + warmed.Bytes + wasted.Bytes + total.Caused(object.CauseFailed).Bytes
	own[S3Bytes] = min(bytes, uncharged(S3Bytes, chargedBytes))
	ofClients := total[S3Lists] - min(total[S3FailedLists]+checks.Lists, total[S3Lists])
	own[S3Lists] = total[S3Lists] - min(sumOf(all, S3Lists), ofClients)
	return own
}

// divide shares an amount out in proportion to some figures of the demands. If these are all 0, the nodes get it.
func (s Shares) divide(f Figure, amount uint64, all []demand, by ...Figure) {
	left := sumOf(all, by...)
	for i := 0; left > 0; i++ {
		weight := sumOf(all[i:i+1], by...)
		high, low := bits.Mul64(amount, weight)
		part, _ := bits.Div64(high, low, left)
		s.add(all[i].payer, f, part)
		amount, left = amount-part, left-weight
	}
	s.add(Payer{Kind: Nodes}, f, amount)
}
