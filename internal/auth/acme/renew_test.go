package acme

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/acme"
)

func TestOnlyTheLeaderOrdersAndRenews(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.start(names, all...)
		first := c.served(all...)
		pass(2*time.Hour - time.Second)
		c.wantOrders("n1 at 0s")

		c.stop("n1")
		c.elect("n2")
		pass(time.Minute)
		orders := c.wantOrders("n1 at 0s", "n2 at 2h0m0s")
		if !slices.Equal(orders[0].answered, all) || !orders[0].account.Equal(orders[1].account) {
			t.Errorf("want challenges on all nodes, and one account: %+v", orders)
		}
		c.start(names, "n1")
		if c.served(all...).Equal(first) {
			t.Error("the first certificate is still in use")
		}
		if s := c.node("n0").Status(); s != (Status{Expires: epoch.Add(5 * time.Hour)}) {
			t.Errorf("status %+v", s)
		}
	})
}

func TestRestartsCauseNoOrder(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.start(names, all...)
		first := c.served(all...)
		c.stop(all...)
		c.start([]string{"b.test", "a.test"}, "n2") // alone, so the certificate is from its own disk
		c.served("n2")
		if err := os.RemoveAll(filepath.Join(c.dir, "n1")); err != nil {
			t.Fatal(err)
		}
		c.start(names, "n0", "n1") // the leader has lost its disk
		pass(time.Hour)
		c.wantOrders("n1 at 0s")
		if !c.served(all...).Equal(first) {
			t.Error("the certificate has changed")
		}
	})
}

func TestBackOffOutlastsRestartsAndLeaders(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.failOrders(errors.New("no route\nto host"))
		c.start(names, all...)
		pass(6 * time.Minute)
		c.stop(all...)
		c.elect("n0")
		c.start(names, "n0", "n2")
		pass(2*time.Hour + 20*time.Minute)
		failed := []string{"n1 at 0s", "n1 at 1m0s", "n1 at 5m0s", "n0 at 21m0s", "n0 at 1h21m0s", "n0 at 2h21m0s"}
		c.wantOrders(failed...)
		const want = "no route to host (these nodes could not answer challenges: n1); next attempt at 2000-01-01T03:21:00Z"
		if s := c.node("n2").Status(); s != (Status{Overdue: want}) || c.node("n0").failed.Get() != 3 {
			t.Errorf("status %+v after %d failures", s, c.node("n0").failed.Get())
		}

		c.failOrders(nil)
		pass(time.Hour)
		c.served("n0", "n2")
		c.failOrders(errors.New("again")) // a success has reset the wait
		pass(2 * time.Hour)
		c.wantOrders(append(failed, "n0 at 3h21m0s", "n0 at 5h21m0s", "n0 at 5h22m0s", "n0 at 5h26m0s")...)
		c.served("n0", "n2")
	})
}

func TestTheCAsWaitIsKeptUpToADay(t *testing.T) {
	for seconds, next := range map[string]string{"7200": "n1 at 2h0m0s", "99999999": "n1 at 24h0m0s", "1": "n1 at 1m0s"} {
		inCluster(t, func(_ *testing.T, c *testCluster) {
			c.failOrders(fmt.Errorf("order: %w", &acme.Error{StatusCode: 429, Header: http.Header{"Retry-After": {seconds}}}))
			c.start(names, "n1")
			c.failOrders(nil)
			for c.node("n1").isDue() && time.Since(epoch) < 25*time.Hour {
				pass(time.Minute)
			}
			c.wantOrders("n1 at 0s", next)
		})
	}
}

func TestNewLeaderWaitsForARunningOrder(t *testing.T) {
	inCluster(t, func(_ *testing.T, c *testCluster) {
		c.duringOrder = func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		c.start(names, all...)
		c.stop("n1")
		c.failOrders(nil)
		c.elect("n0")
		pass(10 * time.Minute)
		c.wantOrders("n1 at 0s", "n0 at 3m0s")
		c.served("n0", "n2")
	})
}

func TestNoOrderWithoutALeader(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.elect("")
		c.start(names, "n0", "n2")
		pass(time.Minute)
		if s := c.node("n0").Status(); s.Overdue != "the council has no leader" {
			t.Errorf("status %+v", s)
		}
		c.elect("n1") // which does not answer
		pass(time.Minute)
		c.wantOrders()
	})
}

// A leader without ACME answers 404.
func TestFirstNodeOrdersUnderALeaderWithoutACME(t *testing.T) {
	inCluster(t, func(_ *testing.T, c *testCluster) {
		c.start(nil, "n1")
		c.start(names, "n2", "n0")
		pass(2*time.Hour + time.Minute)
		c.wantOrders("n0 at 0s", "n0 at 2h0m0s")
		c.served("n0", "n2")
	})
}

func TestNamesChangeInARollingRestart(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.start(names, all...)
		first := c.served(all...)
		pass(time.Minute)
		more := append(slices.Clone(names), "c.test")
		c.failOrders(errors.New("no such host"))
		c.stop("n2")
		c.start(more, "n2")
		if !c.served(all...).Equal(first) || c.node("n2").Status().Overdue == "" || c.node("n0").Status().Overdue != "" {
			t.Error("want the former certificate on all nodes, and a problem on the one with the new name")
		}
		c.failOrders(nil)
		pass(time.Minute)
		c.stop("n0", "n1")
		c.start(more, "n0", "n1")
		c.stop("n2")
		c.start(names[:1], "n2") // fewer names need no order
		pass(time.Minute)
		orders := c.wantOrders("n1 at 0s", "n2 at 1m0s", "n2 at 2m0s")
		if got := c.served(all...).DNSNames; !slices.Equal(got, more) || !slices.Equal(orders[2].answered, all) {
			t.Errorf("names %v, challenges on %v", got, orders[2].answered)
		}
	})
}

func TestUselessCertificatesCountAsFailures(t *testing.T) {
	for want, alter := range map[string]func(*x509.Certificate){
		"has only the names": func(leaf *x509.Certificate) { leaf.DNSNames = names[:1] },
		"check the clock":    func(leaf *x509.Certificate) { leaf.NotBefore = leaf.NotBefore.Add(-24 * time.Hour) },
	} {
		inCluster(t, func(t *testing.T, c *testCluster) {
			c.alter = alter
			c.start(names, "n1")
			pass(10 * time.Minute)
			c.wantOrders("n1 at 0s", "n1 at 1m0s", "n1 at 5m0s")
			if s := c.node("n1").Status(); !strings.Contains(s.Overdue, want) {
				t.Errorf("status %+v, want %q", s, want)
			}
		})
	}
}
