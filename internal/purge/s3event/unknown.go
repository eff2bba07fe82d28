package s3event

import (
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"
)

const (
	unknownEvery = time.Hour
	// maxUnknown bounds the names that are logged in that time, because the sender chooses them.
	maxUnknown = 20
	// longestBucket is the length of S3's longest names, which old buckets have.
	longestBucket = 255
)

// unknownBuckets logs the buckets that events name, but no entry of the configuration. Safe for concurrent use.
type unknownBuckets struct {
	log *slog.Logger

	mu     sync.Mutex
	logged map[string]time.Time
}

// report logs a bucket's name, at most once in unknownEvery.
func (u *unknownBuckets) report(bucket string) {
	if name := fmt.Sprintf("%.*q", longestBucket, bucket); u.isDue(name) {
		u.log.Warn("S3 events for a bucket that is not configured purge nothing",
			"err", "no entry of buckets has the s3.bucket "+name)
	}
}

func (u *unknownBuckets) isDue(name string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(u.logged, func(_ string, at time.Time) bool { return now.Sub(at) >= unknownEvery })
	if _, isLogged := u.logged[name]; isLogged || len(u.logged) == maxUnknown {
		return false
	}
	u.logged[name] = now
	return true
}
