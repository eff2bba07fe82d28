package cost

import (
	"fmt"
	"math"
	"os"

	"rookery/bench/harness"
	"rookery/bench/s3sim"
)

// AWS's list prices for us-east-1, in USD. They are the defaults of the section prices too, but the origin's bill
// shares no code with the cluster's.
const (
	perGet  = 0.0004 / 1000 // or HEAD
	perList = 0.005 / 1000
	perGB   = 0.09 // to the internet
	gb      = 1 << 30
)

// maxTransferDifference is the share by which two counts of bytes may differ. S3 also counts its error documents, and
// bytes that were on their way when a node closed a GET.
const maxTransferDifference = 0.01

// bill is what S3 has answered, and what it charges for that.
type bill struct {
	requests, bytes          int64
	forRequests, forTransfer float64 // within a region the transfer is free
}

// billOf applies the prices to the origin's count.
func billOf(c s3sim.Counts) bill {
	return bill{
		requests: int64(c.Requests()), bytes: c.Bytes,
		forRequests: float64(c.Gets+c.MissingGets+c.Heads)*perGet + float64(c.Others)*perList,
		forTransfer: float64(c.Bytes) / gb * perGB,
	}
}

func (b bill) minus(c bill) bill {
	return bill{
		b.requests - c.requests, b.bytes - c.bytes,
		b.forRequests - c.forRequests, b.forTransfer - c.forTransfer,
	}
}

func (b bill) total() float64 { return b.forRequests + b.forTransfer }

// agrees reports whether two bills have the same requests at the same price, and nearly the same transfer.
func (b bill) agrees(c bill) bool {
	const rounding = 1e-9 // USD, the price of 12 bytes
	return b.requests == c.requests && math.Abs(b.forRequests-c.forRequests) <= rounding &&
		math.Abs(b.forTransfer-c.forTransfer) <= maxTransferDifference*c.forTransfer+100*rounding
}

// bills are those for the same reads without and with the cluster.
type bills struct{ before, after bill }

// saved returns the shares of the bill that the cluster saves.
func (b bills) saved() (inRegion, withTransfer float64) {
	return 1 - b.after.forRequests/b.before.forRequests, 1 - b.after.total()/b.before.total()
}

// result has a workload's bills from both sources.
type result struct {
	name            string
	origin, savings bills
}

// check returns an error if the sources disagree.
func (r *result) check() error {
	if r.savings.before.agrees(r.origin.before) && r.savings.after.agrees(r.origin.after) {
		return nil
	}
	return fmt.Errorf("%s: rookery savings has %+v, and the origin %+v", r.name, r.savings, r.origin)
}

func printPrices() {
	fmt.Printf("Prices in USD: %g for 1,000 GETs or HEADs, %g for 1,000 lists, and %g for a GiB that leaves AWS.\n",
		1000*perGet, 1000*perList, perGB)
	fmt.Println("In one region the transfer is free. Each cell has the figures without and with the cluster.")
}

func table() harness.Table {
	return harness.Table{Out: os.Stdout, Widths: []int{24, 15, 17, 21, 18, 18, 19}}
}

func printHead() {
	table().Head("workload", "counted by", "requests", "MiB", "USD for requests", "USD for transfer",
		"saved in one region", "saved with transfer")
}

// print prints a row for each source, with the money for so many runs.
func (r *result) print(runs float64) {
	r.origin.print(r.name, "the origin", runs)
	r.savings.print(r.name, "rookery savings", runs)
}

func (b bills) print(name, source string, runs float64) {
	inRegion, withTransfer := b.saved()
	table().Row(name, source,
		fmt.Sprintf("%d → %d", b.before.requests, b.after.requests),
		fmt.Sprintf("%.2f → %.2f", float64(b.before.bytes)/(1<<20), float64(b.after.bytes)/(1<<20)),
		fmt.Sprintf("%.4f → %.4f", runs*b.before.forRequests, runs*b.after.forRequests),
		fmt.Sprintf("%.4f → %.4f", runs*b.before.forTransfer, runs*b.after.forTransfer),
		fmt.Sprintf("%.1f %%", 100*inRegion), fmt.Sprintf("%.1f %%", 100*withTransfer))
}
