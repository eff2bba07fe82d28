package savings

import (
	"fmt"
	"math"
	"strconv"
)

// Assumptions returns the prices as sentences, and says what counts as free. Each report shows them, because a price
// that is missing can give a saving the wrong sign.
func (p *Prices) Assumptions() []string {
	requests := fmt.Sprintf("S3 charges %s for 1,000 GETs and %s for 1,000 listings.",
		priceText(p.Get), priceText(p.List))
	if p.KMS > 0 {
		requests += fmt.Sprintf(" KMS charges %s for 10,000 GETs.", priceText(p.KMS))
	}
	transfers := fmt.Sprintf("A GB costs %s from S3 to the readers, %s from S3 to the nodes, "+
		"%s between zones, and %s from the nodes to the readers.",
		priceText(p.Egress+p.Gateway), priceText(p.Fetch+p.Gateway), priceText(p.Zone), priceText(p.Serve+p.WayIn()))
	all := []string{requests, transfers}
	if p.Egress > 0 && p.Serve == 0 {
		all = append(all, "The nodes count as being where the readers are, in their region or outside AWS. "+
			"Nodes in S3's region pay for what they send to distant readers: "+
			"use the preset aws_to_internet, or serve_per_gb.")
	}
	if p.Egress == firstTier {
		all = append(all, "AWS lowers this price of a GB from 10 TB a month on, to 0.05 from 150 TB on. "+
			"If you send that much, set your average price.")
	}
	all = append(all, p.balancerAssumption()+" "+p.zoneAssumption())
	if p.Node == 0 {
		return append(all, "The nodes count as free (node_per_hour).")
	}
	return append(all, fmt.Sprintf("A node costs %s an hour.", priceText(p.Node)))
}

// firstTier is AWS's price for the first GBs of a month to the internet, in dollars.
const firstTier = 0.09

func (p *Prices) balancerAssumption() string {
	if p.Balancer == 0 {
		return "No load balancer is priced (balancer_per_gb)."
	}
	return fmt.Sprintf("The load balancer costs %s a GB; its price for an hour is left out.", priceText(p.Balancer))
}

func (p *Prices) zoneAssumption() string {
	if p.CrossZoneReaders == 0 {
		return "Each reader counts as being in its node's zone (cross_zone_readers)."
	}
	return fmt.Sprintf("Readers get %.0f %% of their bytes from another zone.", 100*p.CrossZoneReaders)
}

// priceText formats a price without an exponent, and without the noise of floating-point sums.
func priceText(price float64) string {
	return strconv.FormatFloat(math.Round(price*1e9)/1e9, 'f', -1, 64)
}

// Money formats an amount. It shows at least cents, and enough digits for small amounts: a GET costs 0.0000004 dollars.
func Money(x float64) string {
	if math.Abs(x) < 0.5e-9 { // zero with a sign, or a rounding error
		return "0.00"
	}
	digits := 2
	for shown := math.Abs(x) * 100; shown > 0 && shown < 10 && digits < 9; shown *= 10 {
		digits++
	}
	return strconv.FormatFloat(x, 'f', digits, 64)
}
