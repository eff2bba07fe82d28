package inprocess

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// exclusiveWithLongLeases makes the bucket one in which lists can renew objects.
func exclusiveWithLongLeases(cfg *config.Config, o *run.Options) {
	longLeases(cfg, o)
	cfg.Buckets[0].Profile = "exclusive"
}

// S3 denies some cached objects after their lifetime, and then the first node lists them. They have various owners.
func TestOwnListsDoNotRenewDeniedObjects(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const denied = 12
	c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		exclusiveWithLongLeases(cfg, o)
		cfg.Buckets[0].Prefetch, cfg.Buckets[0].Lists = true, time.Minute
	})
	lists := map[string]func(folder string){
		"warm":  func(folder string) { c.warm(0, `{"bucket": "b", "prefix": "`+folder+`", "include": ["*.none"]}`) },
		"check": func(folder string) { c.warm(0, `{"bucket": "b", "prefix": "`+folder+`", "check": true}`) },
		"page":  func(folder string) { c.getAdmin(0, "/admin/objects?bucket=b&prefix="+folder, new(any)) },
		"prefetch": func(folder string) { // the list has the names after the ones that were read
			for i := 0; len(c.S3.Queries(bucket)) == 0; i++ {
				if i == 500 {
					t.Fatal("the nodes have not listed the folder, want a list")
				}
				c.read(0, c.put(fmt.Sprintf("%sa%c%c", folder, 'a'+i/26, 'a'+i%26), 10, s3test.Meta{}))
			}
		},
	}
	keyOf := func(folder string, i int) string { return fmt.Sprintf("%sdenied-%c", folder, 'z'-i) }
	brief := s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=3, must-revalidate"}}}
	shuffled := [denied]int{6, 1, 10, 3, 11, 0, 8, 4, 9, 2, 7, 5} // reads in order would cause a list already
	for _, name := range []string{"page", "warm", "check", "prefetch"} {
		for _, i := range shuffled {
			c.read(i%3, c.put(keyOf(name+"/", i), 10, brief))
		}
	}
	c.awaitAge(3 * time.Second)
	if got := c.S3.Queries(bucket); len(got) > 0 {
		t.Fatalf("got the lists %v before the objects are denied, want none", got)
	}
	c.S3.Choose(func(r s3test.Request) (stub s3test.Stub) {
		if strings.Contains(r.Key, "denied") {
			stub.Status = http.StatusForbidden
		}
		return stub
	})
	messages := func() float64 { return c.listMessages(0) + c.listMessages(1) + c.listMessages(2) }
	for name, list := range lists {
		c.S3.Forget()
		before := messages()
		list(name + "/")
		testkit.Until(t, "the other nodes have the list", func() bool { return messages() >= before+2 })
		for i := range denied {
			key := keyOf(name+"/", i)
			c.do(i%3, http.MethodGet, c.target(i%3, key), nil).StatusIs(http.StatusForbidden)
		}
	}
}

func TestAClientsListRenewsOnAllNodes(t *testing.T) {
	t.Parallel()
	const count = 30
	c := newCluster(t, 3, exclusiveWithLongLeases)
	for i := range count {
		c.read(i%3, c.put(fmt.Sprint("k", i), 10, s3test.Meta{}))
	}
	c.awaitAge(time.Second)
	c.list(0, "list-type=2")
	testkit.Until(t, "each object is renewed", func() bool {
		var renewed float64
		for i := range 3 {
			renewed += c.metrics(i)[`rookery_listed_objects_total{bucket="b",outcome="renewed"}`]
		}
		return renewed >= count
	})
}
