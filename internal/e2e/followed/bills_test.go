package followed

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/cost/savings"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

func isNear(a, b float64) bool { return math.Abs(a-b) < 1e-6 }

// bills checks that the causes and the clients add up to the bill, and that the nodes pay for their checks and for
// nothing else. It returns what each client has paid.
func (o *office) bills(when string) map[string]float64 {
	o.t.Helper()
	byClient, why := view[admin.Savings](o, "/admin/savings?by=client"), view[admin.Why](o, "/admin/savings/why")
	paid, causes, clients := byClient.Total.Cost.Paid, map[string]float64{}, map[string]float64{}
	var ofCauses, ofClients float64
	for _, row := range why.Total {
		causes[row.Cause], ofCauses = row.Cost, ofCauses+row.Cost
	}
	for _, row := range byClient.Rows {
		clients[row.Kind+row.Client], ofClients = row.Cost.Paid, ofClients+row.Cost.Paid
	}
	if len(byClient.Missing) > 0 || !isNear(why.Paid, paid) || !isNear(ofCauses, paid) || !isNear(ofClients, paid) {
		o.t.Fatalf("%s: the causes add up to %g and the clients to %g, want %g\n%v\n%v\nmissing: %v",
			when, ofCauses, ofClients, paid, causes, clients, byClient.Missing)
	}
	if causes[admin.UnknownCause] > 0 || clients["unknown"] > 0 || !isNear(clients["nodes"], causes["check"]) {
		o.t.Fatalf("%s: got %v and %v, want nothing unknown, and only the checks for the nodes", when, causes, clients)
	}
	return clients
}

// work sends a client's random reads and lists within its own folder, while a writer changes some of the objects.
func (o *office) work(client string, random *rand.Rand) {
	for range 25 {
		in, name := officeBuckets[random.IntN(len(officeBuckets))][0], fmt.Sprintf("%s/%d", client, random.IntN(6))
		method, target := http.MethodGet, in+"/"+name
		switch random.IntN(8) {
		case 0:
			method = http.MethodHead
		case 1:
			target = in + "?list-type=2&prefix=" + client + "%2F"
		case 2, 3:
			if text := strings.Repeat("x", 1+random.IntN(5000)); in == bucket {
				o.store.put(name, text)
			} else {
				o.put(in, name, text)
			}
			time.Sleep(time.Second)
		}
		o.send(client, random.IntN(len(nodeIPs)), method, target)
		time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
	}
}

// billFaults begin a fault, and return the function that ends it.
var billFaults = []struct {
	name  string
	begin func(o *office, node int) (end func())
}{
	{"no fault", func(*office, int) func() { return func() {} }},
	{"errors", func(o *office, _ int) func() {
		o.store.setStreams(down)
		o.store.Everything(&s3test.Stub{Status: http.StatusInternalServerError, Code: "InternalError"})
		return func() { o.store.setStreams(live); o.store.Everything(nil) }
	}},
	{"failing HEADs", func(o *office, _ int) func() {
		o.store.Everything(&s3test.Stub{Method: http.MethodHead, Status: http.StatusServiceUnavailable})
		return func() { o.store.Everything(nil) }
	}},
	{"cut connections", func(o *office, _ int) func() {
		o.store.Everything(&s3test.Stub{Drop: true})
		return func() { o.store.Everything(nil) }
	}},
	{"silent events", func(o *office, _ int) func() { return o.failEvents() }},
	{"a restart", func(o *office, node int) func() { return func() { o.restart(node) } }},
	{"a restart of all nodes", func(o *office, _ int) func() { return func() { o.restart(0, 1, 2) } }},
	{"a crash", func(o *office, node int) func() {
		return func() {
			time.Sleep(2 * savings.FlushInterval) // later counts would be lost
			testkit.Must(o.t, o.nodes[node].Crash())
			o.startNodes(node)
		}
	}},
}

// In each round, one client works during a fault. The bills of the others must stay as they are.
func TestCausesAndClientsAddUpToTheBill(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inOffice(t, func(o *office) {
				random := rand.New(rand.NewPCG(seed, 138))
				for _, client := range officeClients {
					o.work(client, random)
				}
				time.Sleep(recovery)
				before := o.bills("at first")
				for _, i := range random.Perm(len(billFaults)) {
					fault, active := billFaults[i], officeClients[random.IntN(len(officeClients))]
					end := fault.begin(o, random.IntN(len(nodeIPs)))
					o.work(active, random)
					end()
					time.Sleep(2 * recovery)
					after := o.bills(fault.name)
					for _, client := range officeClients {
						was, is := before["client"+client], after["client"+client]
						if was == 0 || is < was-1e-6 || client != active && !isNear(is, was) {
							o.t.Errorf("%s, while only %s reads: the bill of %s goes from %g to %g", fault.name, active, client, was, is)
						}
					}
					before = after
				}
			})
		})
	}
}

func TestTheWhatIfCountsOnlySimulatedReads(t *testing.T) {
	inOffice(t, func(o *office) {
		read := func(node, times int) {
			for range times {
				o.send("ann", node, http.MethodGet, "web/probe").RequireStatus(http.StatusOK)
			}
		}
		expect := func(when string, want uint64) {
			time.Sleep(time.Second)
			if got := view[admin.WhatIf](o, "/admin/savings/what-if"); got.Reads != want || len(got.Missing) > 0 {
				o.t.Errorf("%s: got %d reads without %v, want %d", when, got.Reads, got.Missing, want)
			}
		}
		read(0, 1)
		read(1, 10)
		expect("at first", 11)
		o.restart(1)
		expect("after one restart", 1)
		o.restart(0, 1, 2)
		expect("after the restart of all nodes", 0)
		read(1, 3)
		expect("after further reads", 3)
		if got := view[admin.Savings](o, "/admin/savings").Total.Requests; got.Objects() != 14 {
			o.t.Errorf("the savings have %d reads, want all 14", got.Objects())
		}
	})
}
