package auth

import (
	"slices"
	"sync/atomic"
)

// maxResults limits the results that are cached for one token. Further ones are computed for each request.
const maxResults = 8

// results caches what conditions have found in a token's claims, which never change. Nothing in it depends on
// a request. Safe for concurrent use.
type results struct{ all *atomic.Value } // empty, or a *[]result

func resultsOf(who *Identity) results { return results{who.Results()} }

// result is the outcome of one comparison of a claim, or of one segment of a path pattern.
type result struct {
	path    *[]string // the claim's path, whose address identifies the comparison or the segment
	truth   truth
	segment string
}

// get returns the cached result for the condition that has this path, or nil.
func (r results) get(path *[]string) *result {
	if all, ok := r.all.Load().(*[]result); ok {
		for i := range *all {
			if one := &(*all)[i]; one.path == path {
				return one
			}
		}
	}
	return nil
}

// add caches a result, unless there is no room or another request adds one at the same time.
func (r results) add(one result) {
	var all []result
	before := r.all.Load()
	if cached, ok := before.(*[]result); ok {
		all = *cached
	}
	if len(all) < maxResults && r.get(one.path) == nil {
		r.all.CompareAndSwap(before, new(append(slices.Clip(all), one)))
	}
}
