package savings

import (
	"cmp"
	"maps"
	"slices"
)

// period has the entries of an hour, of a day, or of a sum.
type period map[Account]Counts

// add adds counts to the entry of an account.
func (p period) add(account Account, counts Counts) {
	if counts == (Counts{}) {
		return
	}
	sum := p[account]
	sum.Add(&counts)
	p[account] = sum
}

func (p period) addAll(other period) {
	for account, counts := range other {
		p.add(account, counts)
	}
}

func (p period) total() (sum Counts) {
	for _, counts := range p {
		sum.Add(&counts)
	}
	return sum
}

// trimmed bounds the memory of a period that is still being added up.
func (p period) trimmed() period {
	if len(p) > maxLive {
		return p.largest(2 * maxAccounts)
	}
	return p
}

// largest returns the period with at most most prefixes, those with the highest weight. The others
// are counted in the rest of their bucket. If there are too many buckets as well, the smallest are
// counted together.
func (p period) largest(most int) period {
	kept, small := p.split(most)
	rests := period{}
	for account, counts := range small {
		rests.add(Account{Bucket: account.Bucket, Rest: true}, counts)
	}
	rests, small = rests.split(most)
	for _, counts := range small {
		rests.add(Account{Rest: true}, counts)
	}
	kept.addAll(rests)
	return kept
}

// split divides the entries into the most largest and the others. The node's own entry is always
// among the first.
func (p period) split(most int) (large, small period) {
	if len(p) <= most {
		return maps.Clone(p), period{}
	}
	weights := make(map[Account]uint64, len(p))
	for account, counts := range p {
		weights[account] = counts.weight()
	}
	accounts := slices.SortedFunc(maps.Keys(p), func(a, b Account) int {
		return cmp.Or(cmp.Compare(weights[b], weights[a]),
			cmp.Compare(a.Bucket, b.Bucket), cmp.Compare(a.Prefix, b.Prefix))
	})
	large, small = make(period, most), make(period, len(p)-most)
	for i, account := range accounts {
		if i < most || account == (Account{}) {
			large[account] = p[account]
		} else {
			small[account] = p[account]
		}
	}
	return large, small
}
