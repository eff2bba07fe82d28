package sicknodes

import (
	"iter"
	"maps"
	"time"

	"rookery/cluster"
)

// owners has the complaints of the running nodes that fetch from S3, by name. Nodes with the weight 0 take no part.
type owners map[string]cluster.Complaints

func ownersOf(members []cluster.Member) owners {
	all := owners{}
	for i := range members {
		if m := &members[i]; m.State != cluster.Failed && m.Weight > 0 {
			all[m.Name] = m.Complaints
		}
	}
	return all
}

// beside returns the owners for which a node can stand in: all others, or none if it is no owner.
func (o owners) beside(node string) owners {
	if _, isOwner := o[node]; !isOwner {
		return nil
	}
	others := maps.Clone(o)
	delete(others, node)
	return others
}

// unusable returns the buckets that some owner cannot use.
func (o owners) unusable() (buckets cluster.NameSet) {
	for _, said := range o {
		buckets |= said.Buckets
	}
	return buckets
}

// shortestDelay returns the shortest delay that an owner announces for a bucket, or 0 if none does.
func (o owners) shortestDelay(bucket string) (shortest time.Duration) {
	for _, said := range o {
		if said.Delayed.Has(bucket) && (shortest == 0 || said.Delay < shortest) {
			shortest = said.Delay
		}
	}
	return shortest
}

// slowPaths returns the buckets whose misses each owner is passed over for. At least as many owners must be far faster,
// so that a few nodes do not get the misses of all.
func (o owners) slowPaths(buckets iter.Seq[string]) map[string]cluster.NameSet {
	byNode := map[string]cluster.NameSet{}
	for bucket := range buckets {
		delayed, prompt := o.compare(bucket)
		if prompt < len(delayed) {
			continue
		}
		for _, node := range delayed {
			byNode[node] |= cluster.NameSetOf(bucket)
		}
	}
	return byNode
}

// compare returns the owners to which a bucket's S3 responds late, and the number of those that are far faster.
func (o owners) compare(bucket string) (delayed []string, prompt int) {
	for node, said := range o {
		if said.Delayed.Has(bucket) {
			delayed = append(delayed, node)
		} else if said.Prompt.Has(bucket) {
			prompt++
		}
	}
	return delayed, prompt
}
