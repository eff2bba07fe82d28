package status

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/purge/follow"
)

func TestOnlyALastingFallbackIsAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Health{Following: func() map[string]follow.Status {
			return map[string]follow.Status{
				"works":    {IsFollowed: true, Since: time.Now().Add(-time.Hour)},
				"starting": {Since: time.Now().Add(-5 * time.Second), Summary: "it is starting"},
				"broken":   {Since: time.Now().Add(-time.Minute), Summary: "it has failed", Reason: "dial 10.1.2.3"},
			}
		}}
		if got := fallbacks(h.followed()); len(got) != 1 || !strings.Contains(got[0], "bucket broken is revalidated: it has failed.") {
			t.Errorf("got the faults %q, want only the summary of the broken bucket", got)
		}
		var page strings.Builder
		h.WriteFollowed(&page)
		for _, want := range []string{
			`rookery_bucket_followed{bucket="starting"} 0`, `rookery_bucket_followed{bucket="works"} 1`,
			`rookery_bucket_followed_changed_timestamp_seconds{bucket="broken"} 946684740`,
		} {
			if !strings.Contains(page.String(), want+"\n") {
				t.Errorf("got %s, want %s", &page, want)
			}
		}
	})
}
