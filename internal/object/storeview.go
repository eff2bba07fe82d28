package object

import (
	"net/url"
	"slices"
	"strings"
)

// StoreOf returns a name for the store at an endpoint, which is equal for the endpoint's usual spellings. An empty
// endpoint is AWS in region; other endpoints need no region. A text that is no URL is returned as it is.
func StoreOf(endpoint, region string) string {
	if endpoint == "" {
		return PartitionOf(region).Name
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" {
		return endpoint
	}
	host, port := strings.TrimSuffix(strings.ToLower(u.Hostname()), "."), u.Port()
	if partition := partitionOfHost(host); partition != "" {
		return partition
	}
	if host == "127.0.0.1" || host == "::1" {
		host = "localhost"
	}
	if port == "80" || port == "443" {
		port = ""
	}
	return host + ":" + port
}

// StoreView is a view with its store.
type StoreView struct {
	View
	Store  string // from StoreOf
	Origin uint64 // the configured bucket's origin ID
}

// mayHave reports whether the view stands for its store's bucket of that name.
func (p *StoreView) mayHave(s3Bucket string) bool { return p.Bucket == s3Bucket || p.Name == Every }

// StoreViews are those of all configured buckets, with one for each replica. They tell whether a notification, which
// names a bucket at S3 but no store, is about the objects of a configured bucket.
type StoreViews []StoreView

// Sender returns the store that the sender of notifications stands for. endpoint is a URL or the name of a partition.
// If no bucket is in the usual partition, "aws" stands for the partition of the first bucket at AWS.
func (all StoreViews) Sender(endpoint string) string {
	if endpoint == AWS && !all.at(AWS) {
		if i := slices.IndexFunc(all, func(p StoreView) bool { return IsAWS(p.Store) }); i >= 0 {
			return all[i].Store
		}
	}
	return StoreOf(endpoint, "")
}

// Notice is what a notification says about its object.
type Notice struct {
	Store       string // from StoreOf; "" if the sender is unknown
	Bucket, Key string // at S3
}

// Relation says whether a notice is about an object of a configured bucket.
type Relation int

// The relations.
const (
	Uncertain Relation = iota // several stores could be meant
	Own
	Foreign // the object is in another store
)

// Relate returns the relation of a notice to a bucket that Views.Shown has returned for it, and its origin ID.
// Without places there is only one store.
func (all StoreViews) Relate(n Notice, bucket string) (Relation, uint64) {
	named := all.named(bucket)
	if len(named) == 0 {
		return Own, 0
	}
	own := all.copies(named, n)
	if n.Store != "" {
		return all.relateStore(named, own, n), named[0].Origin
	}
	for _, p := range all {
		// Every shows any name, so a bucket of another store is a rival even if the configuration lacks it.
		isRival := p.mayHave(n.Bucket) || named[0].Name == Every && !all.named(p.Name).at(named[0].Store)
		if isRival && !own.at(p.Store) {
			return Uncertain, named[0].Origin
		}
	}
	return Own, named[0].Origin
}

// relateStore is Relate for a notice with a store.
func (all StoreViews) relateStore(named, own StoreViews, n Notice) Relation {
	switch {
	case own.at(n.Store):
		return Own
	case slices.ContainsFunc(all, func(p StoreView) bool { return p.Store == n.Store && p.mayHave(n.Bucket) }):
		return Foreign
	case named.at(n.Store): // the store of one replica stands for the others
		return Own
	case all.at(n.Store):
		return Foreign
	}
	return Uncertain // possibly another name of the bucket's own store
}

// IsAmbiguous reports whether a notice without a store may be Uncertain for a configured bucket.
func (all StoreViews) IsAmbiguous(bucket string) bool {
	named := all.named(bucket)
	return slices.ContainsFunc(all, func(p StoreView) bool {
		if !slices.ContainsFunc(named, func(own StoreView) bool { return own.mayHave(p.Bucket) }) {
			return false
		}
		relation, _ := all.Relate(Notice{Bucket: p.Bucket, Key: named[0].Prefix}, bucket)
		return relation == Uncertain
	})
}

// SharesStore reports whether another configured bucket certainly reads from a bucket's store. Without places there
// is only one store.
func (all StoreViews) SharesStore(bucket, other string) bool {
	own := all.named(bucket)
	return len(own) == 0 || slices.ContainsFunc(all.named(other), func(p StoreView) bool {
		return p.Store == own[0].Store || p.Origin == own[0].Origin
	})
}

// named returns the places of the bucket that clients know by a name.
func (all StoreViews) named(bucket string) (named StoreViews) {
	for _, p := range all {
		if p.Name == bucket {
			named = append(named, p)
		}
	}
	if named == nil && bucket != Every {
		return all.named(Every)
	}
	return named
}

// copies returns the places at which the notice's bucket and key are the same object as in a configured bucket: its
// own, and those that some bucket's replicas or a shared identity connect with them.
func (all StoreViews) copies(named StoreViews, n Notice) StoreViews {
	own := slices.DeleteFunc(slices.Clone(named), func(p StoreView) bool { return !p.mayHave(n.Bucket) })
	for i := 0; i < len(own); i++ {
		for _, p := range all {
			isConnected := p.Store == own[i].Store || p.Origin == own[i].Origin
			if isConnected && p.mayHave(n.Bucket) && strings.HasPrefix(n.Key, p.Prefix) && !slices.Contains(own, p) {
				own = append(own, p)
			}
		}
	}
	return own
}

func (all StoreViews) at(store string) bool {
	return slices.ContainsFunc(all, func(p StoreView) bool { return p.Store == store })
}
