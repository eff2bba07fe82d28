package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/duration"
	"rookery/internal/object"
)

// sharedProfiles are the cache profiles for buckets that programs change straight at S3.
var sharedProfiles = []string{"followed", "immutable", "lakehouse", "strict"}

const sharedProfilesText = "followed, immutable, lakehouse or strict"

// longestTTL is the longest lifetime that a configuration accepts.
const longestTTL = 365 * 24 * time.Hour

// checkLifetime refuses wrong values of --ttl and --cache-profile, with which init and serve choose a lifetime. Either
// may be empty. The profile must be one of sharedProfiles.
func checkLifetime(ttl, profile string) error {
	switch {
	case profile != "" && !slices.Contains(sharedProfiles, profile):
		return fmt.Errorf("--cache-profile: want %s, not %q", sharedProfilesText, profile)
	case ttl == "":
		return nil
	case profile != "":
		return errors.New("--ttl goes without --cache-profile, because a profile has its own lifetimes")
	}
	d, err := duration.Parse(ttl)
	switch {
	case err != nil:
		return fmt.Errorf("--ttl: %w", err)
	case d <= 0:
		return errors.New("--ttl: want more than 0s. To have S3 confirm all clients' reads, use --cache-profile strict")
	case d > longestTTL:
		return errors.New("--ttl: want at most 365d")
	}
	return nil
}

// confirmedText says what a bucket without a chosen lifetime does.
const confirmedText = "S3 confirms each read of an S3 client, so it gets what S3 has. " +
	"The cache saves the bytes, but not the request."

// lifetimeText returns the sentences on what readers see with the values of --ttl and --cache-profile. Without either,
// the caller adds how to choose a lifetime.
func lifetimeText(ttl, profile string) string {
	switch {
	case ttl != "":
		return "Objects are cached for " + ttl + " unless their headers say otherwise. " +
			"Readers may see a change at S3 that much later."
	case profile != "":
		return profileTexts[profile]
	}
	return confirmedText
}

var profileTexts = map[string]string{
	"exclusive": "Objects are cached for a day, and lists for an hour. Nothing may change them straight at S3.",
	"followed": "While the store's events arrive, objects are cached for an hour, and each change purges its object. " +
		"Otherwise S3 confirms each read. See docs/guide/freshness.md#followed.",
	"immutable": "Objects are cached for a year. Nothing may overwrite or delete them straight at S3.",
	"lakehouse": "The data and history files of tables are cached for a day. S3 confirms all other reads.",
	"strict":    "S3 confirms each read of every client. The cache saves the bytes, but not the request.",
}

// lifetimeHint tells the operator of a configuration file how to end the confirmations.
const lifetimeHint = "to save these requests, choose a lifetime in a bucket's section cache, " +
	"such as freshness: {default: 1h}, or a profile, such as followed: see docs/guide/freshness.md"

// mostNamedBuckets keeps the list of confirmedBuckets to one line.
const mostNamedBuckets = 10

// confirmedBuckets names the buckets in which S3 confirms the reads of S3 clients only because no lifetime is chosen.
// It returns "" if there are none. Names that have a rule of their own do not count.
func confirmedBuckets(cfg *config.Config) string {
	var names []string
	for i := range cfg.Buckets {
		b := &cfg.Buckets[i]
		f := b.Rules.For("", &b.Freshness) // only a rule for all names matches the empty one
		if life := f.Lifetime(&object.Info{}); !f.HasChosenLifetime() && life.Keep && life.Fresh > 0 {
			names = append(names, b.Name)
		}
	}
	if more := len(names) - mostNamedBuckets; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:mostNamedBuckets], ", "), more)
	}
	return strings.Join(names, ", ")
}
