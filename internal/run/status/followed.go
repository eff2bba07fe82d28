package status

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"rookery/admin"
)

// fallbackGrace is how long a bucket may be unfollowed before the node is degraded. A start or an election takes less.
const fallbackGrace = 10 * time.Second

// followed returns the buckets with the profile followed, sorted by name. Their reasons need no token.
func (h *Health) followed() (all []admin.Followed) {
	buckets := h.Following()
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		s := buckets[name]
		b := admin.Followed{Bucket: name, IsFollowed: s.IsFollowed, Since: s.Since.UTC(), Reason: s.Summary}
		b.IsSampleOnly = s.IsFollowed && s.IsUnverified
		all = append(all, b)
	}
	return all
}

// fallbacks lists the buckets that have not been followed for a while.
func fallbacks(buckets []admin.Followed) (all []string) {
	for _, b := range buckets {
		if !b.IsFollowed && time.Since(b.Since) > fallbackGrace {
			all = append(all, notFollowed.text(b.Bucket, b.Reason))
		}
	}
	return all
}

// fallbackText names the nodes that do not follow a bucket, and the reason of one of them; "" if there are none.
func fallbackText(bucket string, nodes []admin.NodeView) string {
	var names []string
	var why string
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		for _, b := range n.Status.Health.Followed {
			if b.Bucket == bucket && !b.IsFollowed {
				names, why = append(names, n.Name), b.Reason
			}
		}
	}
	if names == nil {
		return ""
	}
	return fmt.Sprintf("Each read through %s is revalidated, because the bucket has `cache.profile: followed` and %s.",
		strings.Join(names, ", "), why)
}

// WriteFollowed writes the metrics of the buckets with the profile followed.
func (h *Health) WriteFollowed(w io.Writer) {
	buckets := h.followed()
	gauge := func(name string, value func(admin.Followed) int64) {
		for i, b := range buckets {
			if i == 0 {
				fmt.Fprintf(w, "# HELP %s\n# TYPE %[1]s gauge\n", name)
			}
			fmt.Fprintf(w, "%s{bucket=%q} %d\n", name, b.Bucket, value(b))
		}
	}
	gauge("rookery_bucket_followed", func(b admin.Followed) int64 { return map[bool]int64{true: 1}[b.IsFollowed] })
	gauge("rookery_bucket_followed_changed_timestamp_seconds", func(b admin.Followed) int64 { return b.Since.Unix() })
}
