// Package advice turns the causes in the savings ledger into suggestions: which setting would save how much in which
// bucket, and what that gives up. Every amount comes from counts. Package causes has the rules by which a request
// counts as avoidable, and remedies.go the text for each cause.
package advice

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

const (
	// largeShare is the least share of a bucket's cost at S3 that a piece of advice saves.
	largeShare = 0.05
	// LeastRequests is how many requests a cause needs for advice.
	LeastRequests = 100
	// maxPieces limits the pieces of advice, and the notes on causes with too few requests.
	maxPieces = 10
	// A piece names at most maxFolders, each with at least folderShare of the saving.
	maxFolders, folderShare = 3, 0.1
	// HoursPerMonth is the length of a month in prices.
	HoursPerMonth = 730
)

// Input is what advice is made from.
type Input struct {
	Sum      savings.Sum // by prefix
	Prices   savings.Prices
	Currency string
	// Hours is for how long the cluster has counted causes.
	Hours float64
	// Forecast has the misses with disks of other sizes.
	Forecast forecast.Counts
	// Settings returns a bucket's present settings. ok is false if it is not configured.
	Settings func(bucket string) (s Settings, ok bool)
}

// Settings are those of a bucket that advice depends on.
type Settings struct {
	HasWrites, IsExclusive bool
	HasProfile, IsStrict   bool
	IsImmutable            bool
	CachesUploads          bool // cache.on_write
	FollowsClients         bool // cache.client_cache_control
	AsksForPermissions     bool // auth.s3
	HasVariants            bool // clients may get fewer bytes than the node has read, as with resized images
	HasProfileRules        bool // a rule of the bucket's own would take names from a rule of its profile
	// IsFollowed says that the bucket has the profile followed, and HasFallenBack that its TTLs do not hold now.
	IsFollowed, HasFallenBack bool
	// HasQueue says that an SQS queue may have the bucket's events, and MayStream that its store may be MinIO.
	HasQueue, MayStream bool
	// These settings fetch bytes that no client has asked for: fill_chunks, prefetch and finish_abandoned.
	FillsChunks, Prefetches, FinishesFetches bool
	Lists                                    time.Duration
	Freshness                                object.Freshness
	Rules                                    object.FreshnessRules // the bucket's own, without those of its profile
	// OwnKeys are the keys of cache with which the bucket overrides a profile, such as "freshness.default".
	OwnKeys []string
	// MemoryForLists is the cache.memory in bytes with which the repeated lists would fit; 0 if they do.
	MemoryForLists int64
}

// Piece is one piece of advice, as the admin API has it. Amounts are in the currency of the prices.
type Piece struct {
	Bucket string `json:"bucket"`
	Cause  string `json:"cause"`
	// Folders are the prefixes with the largest parts of the saving, the largest first.
	Folders []string `json:"folders"`
	// Setting is the key of the configuration that saves the requests. A bucket's key lacks "buckets[].".
	Setting  string  `json:"setting"`
	Requests uint64  `json:"requests"` // all with this cause
	Cost     float64 `json:"cost"`     // of these
	Saving   float64 `json:"saving"`   // in the same time
	// SavingPerMonth is Saving for 730 hours of such traffic; null if less than an hour was counted.
	SavingPerMonth *float64 `json:"saving_per_month"`
	// Text says all of this in sentences, and GivesUp the price of following it.
	Text    string `json:"text"`
	GivesUp string `json:"gives_up"`
}

// bucket has the counts of one bucket.
type bucket struct {
	name     string
	total    savings.Counts
	byFolder map[string]savings.Counts
	rest     savings.Counts // of the folders that are too small for the ledger
}

// Give returns the advice, the largest saving first. A riskier piece for the same requests follows the safer one.
// tooFew has a sentence for each large cause that gets no advice because of too few requests or changed objects, for
// each bucket whose repeated lists no advice covers, and one if advice is left out.
func Give(in *Input) (pieces []Piece, tooFew []string) {
	var byCause [][]Piece
	tooFew = []string{}
	for _, b := range bucketsOf(in.Sum) {
		settings, ok := in.Settings(b.name)
		if !ok {
			continue
		}
		if note := in.noteOnLists(b, &settings); note != "" && len(tooFew) < maxPieces {
			tooFew = append(tooFew, note)
		}
		if p, isLarge := in.excess(b, &settings); isLarge {
			byCause = append(byCause, []Piece{p})
		}
		for cause := range object.CauseCount {
			switch all, note := in.pieces(b, &settings, cause); {
			case len(all) > 0:
				byCause = append(byCause, all)
			case note != "" && len(tooFew) < maxPieces:
				tooFew = append(tooFew, note)
			}
		}
	}
	slices.SortStableFunc(byCause, func(a, b []Piece) int { return cmp.Compare(b[0].Saving, a[0].Saving) })
	if len(byCause) > maxPieces {
		const note = "These are the %d largest of %d pieces of advice."
		tooFew = append(tooFew, fmt.Sprintf(note, maxPieces, len(byCause)))
	}
	return append([]Piece{}, slices.Concat(byCause[:min(len(byCause), maxPieces)]...)...), tooFew
}

// bucketsOf returns the buckets in the order of their names.
func bucketsOf(sum savings.Sum) []*bucket {
	byName := map[string]*bucket{}
	sum.Each(func(_ time.Time, account savings.Account, counts savings.Counts) {
		if account.Bucket == "" {
			return
		}
		b := byName[account.Bucket]
		if b == nil {
			b = &bucket{name: account.Bucket, byFolder: map[string]savings.Counts{}}
			byName[b.name] = b
		}
		if b.total.Add(&counts); account.Prefix != "" {
			b.byFolder[account.Prefix] = counts
		} else if account.Rest {
			b.rest = counts
		}
	})
	return slices.SortedFunc(maps.Values(byName), func(a, b *bucket) int { return cmp.Compare(a.name, b.name) })
}

// pieces returns the advice for a cause, the safest first. If there is none for a large cause, note says why.
func (in *Input) pieces(b *bucket, s *Settings, cause object.Cause) (all []Piece, note string) {
	rates, caused := in.Prices.Rates(), b.total.Caused(cause)
	for _, r := range remediesFor(cause, s, b, &in.Forecast) {
		saving := func(c *savings.Counts) float64 { return r.saving(&rates, cause, c.Caused(cause)) }
		p := Piece{
			Bucket: b.name, Cause: savings.Causes[cause].Name,
			Requests: caused.Requests, Cost: rates.Cost(cause, caused), Saving: saving(&b.total),
		}
		least := max(largeShare*b.cost(&rates), math.SmallestNonzeroFloat64)
		if p.Saving < least {
			continue
		}
		if p.Requests < LeastRequests {
			return nil, fmt.Sprintf("The cause %q has too few requests in %s for advice: %d of %d.",
				savings.Causes[cause].Title, b.name, p.Requests, LeastRequests)
		}
		p.Folders = largestFolders(b.byFolder, saving, folderShare*p.Saving)
		if r.isLifetime && hasChanges(&b.total) {
			p.Folders, p.Saving = largestFolders(b.unchangedFolders(s), saving, folderShare*least), 0
			for _, folder := range p.Folders {
				p.Saving += saving(new(b.byFolder[folder]))
			}
			if p.Saving < least {
				return all, fmt.Sprintf("%s in %s cost %s. %s", r.subject, b.name, in.amount(p.Cost), s.whyNoLifetime())
			}
			r = r.onlyIn(p.Folders)
		}
		p.Setting, p.GivesUp = r.setting, r.givesUp
		p.SavingPerMonth, p.Text = in.perMonth(p.Saving), in.text(&p, &r, len(all) > 0)
		all = append(all, p)
	}
	return all, ""
}

// cost returns what the bucket's requests to S3 and their bytes have cost.
func (b *bucket) cost(rates *savings.Rates) (whole float64) {
	for each := range object.CauseCount {
		whole += rates.Cost(each, b.total.Caused(each))
	}
	return whole
}

// mayBeExclusive reports whether the cluster seems to be the bucket's only writer. The profile exclusive declares
// that it is, and the profiles strict and followed imply other writers.
func (b *bucket) mayBeExclusive(s *Settings) bool {
	seemsAlone := b.total[savings.Writes] > 0 && b.total[savings.UnseenChanges] == 0 && !s.IsStrict && !s.IsFollowed
	return s.HasWrites && (s.IsExclusive || seemsAlone)
}

// largestFolders returns the folders whose saving is at least least.
func largestFolders(byFolder map[string]savings.Counts, saving func(*savings.Counts) float64, least float64) []string {
	amounts := map[string]float64{}
	for folder, counts := range byFolder {
		if amount := saving(&counts); amount >= least {
			amounts[folder] = amount
		}
	}
	folders := slices.AppendSeq([]string{}, maps.Keys(amounts))
	slices.SortFunc(folders, func(x, y string) int {
		return cmp.Or(cmp.Compare(amounts[y], amounts[x]), cmp.Compare(x, y))
	})
	return folders[:min(len(folders), maxFolders)]
}

// text returns the sentences of a piece. isSecond says that it follows a safer piece for the same requests.
func (in *Input) text(p *Piece, r *remedy, isSecond bool) string {
	where := "in " + p.Bucket
	if len(p.Folders) > 0 {
		where += ", above all under " + quotedList(p.Folders) + ","
	}
	opening := fmt.Sprintf("%s %s cost %s", r.subject, where, in.amount(p.Cost))
	if isSecond {
		opening = "If that profile is not possible in " + p.Bucket + ", there is another way to save these requests"
	}
	return fmt.Sprintf("%s. %s. That saves %s%.0f %% of this, or %s.",
		opening, r.action, r.bound, 100*p.Saving/p.Cost, in.amount(p.Saving))
}

// amount returns a cost as money, for a month if an hour has been counted.
func (in *Input) amount(x float64) string {
	if in.Hours < 1 {
		return savings.Money(x) + " " + in.Currency + " so far"
	}
	return savings.Money(x/in.Hours*HoursPerMonth) + " " + in.Currency + " a month"
}

// perMonth returns Piece.SavingPerMonth.
func (in *Input) perMonth(saving float64) *float64 {
	if in.Hours < 1 {
		return nil
	}
	return new(saving / in.Hours * HoursPerMonth)
}

// quotedList joins names, which may contain any character.
func quotedList(names []string) (text string) {
	for i, name := range names {
		switch {
		case i == 0:
		case i == len(names)-1:
			text += " and "
		default:
			text += ", "
		}
		text += strconv.Quote(name)
	}
	return text
}
