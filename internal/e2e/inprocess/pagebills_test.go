package inprocess

import (
	"fmt"
	"net/http"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// aloneWithHighPrices makes a GET cost one dollar, and a list a hundred.
func aloneWithHighPrices(cfg *config.Config, o *run.Options) {
	alone(cfg, o)
	cfg.Prices.GetPer1000, cfg.Prices.ListPer1000 = 1000, 100_000
}

func TestPageKeepsACostWithItsClientInAnOutage(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		aloneWithHighPrices(cfg, o)
		a := &cfg.Buckets[0].Auth
		a.Enabled, a.Public = true, true
		a.SigV4 = []config.SigV4Key{{AccessKey: "ann", SecretKey: signingSecret, Subject: "ann"}}
	})
	for k := range 7 {
		c.readAs("ann", 0, billedRead{key: c.put(fmt.Sprint(k), 10, s3test.Meta{}).Key})
	}
	c.S3.Everything(&s3test.Stub{Status: http.StatusInternalServerError, Code: "InternalError"})
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		c.do(0, method, c.target(0, "other"), nil)
	}
	b.login("http://"+c.AdminAddress(0)+"/#savings?by=client", token)
	b.await("#savings-rows tr:first-child", "ann")
	b.await("#savings-rows tr:first-child td[data-label=Paid]", "$7.00")
	b.await("#savings-total", "Paid for S3 and transfer\n$7.00")
}

func TestPagePredictsOnlyFromReadsSinceARestart(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, alone)
	o := c.put("k", 10, s3test.Meta{})
	for range 5 {
		c.read(0, o)
	}
	c.CloseAll()
	c.startAll()
	b.login("http://"+c.AdminAddress(0)+"/#savings", token)
	b.await("#whatif-note", "Not known yet")
	c.read(0, o)
	c.read(0, o)
	b.await("#whatif-note", "Predicted from 2 reads")
}

// The store has no stream, and responds to the subscription with a list.
func TestPagePricesASubscriptionAsAList(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		aloneWithHighPrices(cfg, o)
		cfg.Buckets[0].Profile = "followed"
	})
	testkit.Until(t, "the node has subscribed", func() bool { return c.savings(0, "").Total.S3.Lists > 0 })
	b.login("http://"+c.AdminAddress(0)+"/#savings", token)
	b.await("#causes-rows", "a probe or another check by the node")
	b.await("#causes-rows td[data-label=Paid]", "00.00")
}
