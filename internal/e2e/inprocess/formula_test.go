package inprocess

import (
	"fmt"
	"math"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/config"
	"rookery/internal/cost/savings"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

var (
	labelMatcher = regexp.MustCompile(`(\w+)(=~|!=|=)"([^"]*)"`)
	labelValue   = regexp.MustCompile(`(\w+)="([^"]*)"`)
)

// isSelected reports whether a Prometheus selector matches a series.
func isSelected(selector, series string) bool {
	name, _, _ := strings.Cut(selector, "{")
	labels := map[string]string{}
	for _, found := range labelValue.FindAllStringSubmatch(series, -1) {
		labels[found[1]] = found[2]
	}
	for _, m := range labelMatcher.FindAllStringSubmatch(selector, -1) {
		if isMatch := regexp.MustCompile("^(" + m[3] + ")$").MatchString(labels[m[1]]); isMatch == (m[2] == "!=") {
			return false
		}
	}
	return strings.HasPrefix(series, name+"{")
}

// costInMetrics applies a formula to the metrics of all nodes, as the dashboard and the recording rules do.
func (c *testCluster) costInMetrics(f savings.Formula) (cost float64) {
	for i := range c.Nodes {
		page := c.metrics(i)
		sum := func(selectors []string) (sum float64) {
			for _, selector := range selectors {
				for series, value := range page {
					if isSelected(selector, series) {
						sum += value
					}
				}
			}
			return sum
		}
		for _, term := range f {
			cost += (sum(term.Counters) - sum(term.LessCounters)) * sum([]string{fmt.Sprintf("rookery_price{item=%q}", term.Item)})
		}
	}
	return cost
}

// wantCost waits until the ledger and the metrics both have these costs.
func (c *testCluster) wantCost(after string, alone, paid float64) {
	c.T.Helper()
	var last string
	defer func() {
		if c.T.Failed() {
			c.T.Log(last)
		}
	}()
	testkit.Until(c.T, fmt.Sprintf("after %s, S3 alone costs %g and the cluster %g", after, alone, paid), func() bool {
		ledger, ofAlone, ofPaid := c.savings(0, "").Total.Cost, c.costInMetrics(savings.S3Alone), c.costInMetrics(savings.Paid)
		last = fmt.Sprintf("ledger: %+v; metrics: %g and %g", ledger, ofAlone, ofPaid)
		return max(math.Abs(ledger.S3Alone-alone), math.Abs(ofAlone-alone), math.Abs(ledger.Paid-paid), math.Abs(ofPaid-paid)) < 1e-6
	})
}

// roundPrices make a GET cost 1, and a list 100.
var roundPrices = config.Prices{Currency: "USD", GetPer1000: 1000, ListPer1000: 100_000}

func TestLedgerAndMetricsHaveTheSameCosts(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		cfg.Prices, cfg.Buckets[0].AnonymousLists = roundPrices, true
	})
	send := func(method, key, query string, times, want int) {
		t.Helper()
		target := c.target(0, key)
		target.RawQuery = query
		for range times {
			c.do(0, method, target, nil).RequireStatus(want)
		}
	}
	o := c.put("dir/k", 1000, s3test.Meta{})
	c.read(0, o)
	testkit.Until(t, "the object is stored", func() bool { return c.has(0, o, 0) })
	send(http.MethodGet, o.Key, "", 4, http.StatusOK)
	c.wantCost("five reads", 5, 1)

	send(http.MethodGet, "gone", "", 10, http.StatusNotFound)
	send(http.MethodHead, "gone", "", 10, http.StatusNotFound)
	c.wantCost("twenty cached 404s", 25, 2)

	send(http.MethodGet, "", "list-type=2", 2, http.StatusOK)
	c.wantCost("two lists", 225, 202)

	send(http.MethodPut, o.Key, "", 3, http.StatusMethodNotAllowed)
	c.wantCost("refusals", 225, 202)

	flaky := c.put("dir/flaky", 1000, s3test.Meta{})
	c.S3.Script(bucket, flaky.Key, s3test.Stub{Status: http.StatusInternalServerError})
	c.read(0, flaky)
	c.wantCost("a read whose first GET failed", 226, 203)

	c.warm(0, `{"bucket": "b", "prefix": "nothing/"}`)
	c.wantCost("a list for prewarming", 226, 303)

	c.S3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
	send(http.MethodGet, "", "list-type=2", 1, http.StatusBadGateway)
	c.wantCost("a list that failed", 226, 303)
}

// With auth.s3 the cluster sends S3 what the clients would have sent, so it saves no requests.
func TestCostsOfPermissionsAndWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		cfg.Prices = roundPrices
		b := &cfg.Buckets[0]
		b.Writes = true
		b.S3.Anonymous, b.S3.AccessKey, b.S3.SecretKey = false, "AKNODE", "SECRET"
		b.Auth = pathStyleAtS3()
	})
	c.S3.Accept(func(*s3test.Request, []byte) string { return `"new"` })
	client := clientAt(t, c.Address(0), aliceKey, aliceSecret, true)
	read := func(key string, wantsSuccess bool) {
		t.Helper()
		got, err := client.GetObject(t.Context(), &s3.GetObjectInput{Bucket: aws.String(bucket), Key: &key})
		if err == nil {
			defer got.Body.Close()
		}
		if (err == nil) != wantsSuccess {
			t.Fatalf("%s: %v", key, err)
		}
	}
	o := c.put("k", 1000, s3test.Meta{})
	read(o.Key, true)
	testkit.Until(t, "the object is stored", func() bool { return c.has(0, o, 0) })
	read(o.Key, true)
	read(o.Key, true)
	c.wantCost("three reads and their permissions", 3, 3)

	read("gone", false)
	c.wantCost("a 404 to the client's own request", 4, 4)

	c.S3.Script(bucket, o.Key, s3test.Stub{Status: http.StatusForbidden, Code: "AccessDenied"})
	read(o.Key, false)
	_, err := client.PutObject(t.Context(),
		&s3.PutObjectInput{Bucket: aws.String(bucket), Key: aws.String("new"), Body: strings.NewReader("text")})
	testkit.Must(t, err)
	read(o.Key, true)
	c.wantCost("a refused client, a write and a read", 5, 5)
}
