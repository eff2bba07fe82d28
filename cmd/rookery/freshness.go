package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/duration"
)

// sharedProfiles are the cache profiles for buckets that programs change straight at S3.
var sharedProfiles = []string{"followed", "immutable", "lakehouse", "strict"}

const sharedProfilesText = "followed, immutable, lakehouse or strict"

// longestTTL is the longest TTL that a configuration accepts.
const longestTTL = 365 * 24 * time.Hour

// checkFreshnessFlags refuses wrong values of --ttl and --cache-profile, which init and serve have. Either may be
// empty. The profile must be one of sharedProfiles.
func checkFreshnessFlags(ttl, profile string) error {
	switch {
	case profile != "" && !slices.Contains(sharedProfiles, profile):
		return fmt.Errorf("--cache-profile: want %s, not %q", sharedProfilesText, profile)
	case ttl == "":
		return nil
	case profile != "":
		return errors.New("--ttl goes without --cache-profile, because a profile has its own TTLs")
	}
	d, err := duration.Parse(ttl)
	switch {
	case err != nil:
		return fmt.Errorf("--ttl: %w", err)
	case d <= 0:
		return errors.New("--ttl: want more than 0s. To revalidate each read, use --cache-profile strict")
	case d > longestTTL:
		return errors.New("--ttl: want at most 365d")
	}
	return nil
}

// revalidatedText says what a bucket without a TTL does.
const revalidatedText = "Reads are strongly consistent: each one is revalidated at S3. " +
	"The cache saves the bytes, but not the request."

// freshnessText returns the sentences on what readers see with the values of --ttl and --cache-profile. Without either,
// the caller adds how to set a TTL.
func freshnessText(ttl, profile string) string {
	switch {
	case ttl != "":
		return "Objects are cached for " + ttl + ", or less if their headers say so. " +
			"Readers may see a change at S3 that much later."
	case profile != "":
		return profileTexts[profile]
	}
	return revalidatedText
}

var profileTexts = map[string]string{
	"exclusive": "Objects are cached for a day, and listings for an hour. Nothing may change them directly at S3.",
	"followed": "While the origin's events arrive, objects are cached for an hour, and each event purges its object. " +
		"Otherwise each read is revalidated. See docs/guide/freshness.md#followed.",
	"immutable": "Objects are cached for a year. Nothing may overwrite or delete them directly at S3.",
	"lakehouse": "The data and history files of tables are cached for a day. All other reads are revalidated.",
	"strict":    revalidatedText,
}

// ttlHint tells the operator of a configuration file how to save the revalidations.
const ttlHint = "to save these requests, add cache: {ttl: 1h} to a bucket whose readers may get objects " +
	"that are an hour old: see docs/guide/freshness.md"

// mostNamedBuckets keeps the list of unstatedBuckets to one line.
const mostNamedBuckets = 10

// unstatedBuckets names the buckets in which each read is revalidated only because the file states no freshness.
// It returns "" if there are none. Names that have a rule of their own do not count.
func unstatedBuckets(cfg *config.Config) string {
	var names []string
	for i := range cfg.Buckets {
		b := &cfg.Buckets[i]
		if !b.FreshnessOf("").IsStated() { // only a rule for all names matches the empty one
			names = append(names, b.Name)
		}
	}
	if more := len(names) - mostNamedBuckets; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:mostNamedBuckets], ", "), more)
	}
	return strings.Join(names, ", ")
}
