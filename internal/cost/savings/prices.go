package savings

import "math"

// Prices are in any one currency. A GB has 2^30 bytes, as on the bills of AWS.
type Prices struct {
	Get  float64 `json:"get_per_1000"`  // for 1,000 GETs and HEADs of S3
	List float64 `json:"list_per_1000"` // for 1,000 lists of S3
	// KMS is for 10,000 requests to KMS. The ledger assumes one for each GET and HEAD, with or without checksums.
	KMS float64 `json:"kms_per_10000"`

	Egress float64 `json:"egress_per_gb"` // for a GB from S3 to the readers, which the cluster avoids
	Fetch  float64 `json:"fetch_per_gb"`  // for a GB from S3 to the nodes
	Serve  float64 `json:"serve_per_gb"`  // for a GB from the nodes to the readers
	// Gateway is for a GB that passes a NAT gateway or an interface endpoint on its way from S3.
	Gateway float64 `json:"gateway_per_gb"`
	Zone    float64 `json:"cross_zone_per_gb"` // for a GB between zones, sent and received together
	Node    float64 `json:"node_per_hour"`     // for an hour of a node

	Balancer float64 `json:"balancer_per_gb"` // for a GB through a load balancer
	// CrossZoneReaders is the share of the bytes that readers get from a node in another zone.
	CrossZoneReaders float64 `json:"cross_zone_readers"`
}

// Bill is what the counted requests cost.
type Bill struct {
	S3Alone float64 // if every reader had read from S3
	Paid    float64 // with the cluster, without its nodes
	Nodes   float64
}

// Saved returns the difference, which is negative if the cluster costs more than it saves.
func (b Bill) Saved() float64 { return b.S3Alone - b.Paid - b.Nodes }

const bytesPerGB = 1 << 30

// Rates are the prices of one request, one byte and one second.
type Rates struct{ Get, List, Egress, Fetch, Serve, Zone, Node float64 }

// Rates returns the prices of the smallest units. KMS and gateways are part of the requests and bytes that
// need them, and the way in is part of the bytes that are served.
func (p *Prices) Rates() Rates {
	return Rates{
		Get: p.Get/1000 + p.KMS/10000, List: p.List / 1000,
		Egress: (p.Egress + p.Gateway) / bytesPerGB, Fetch: (p.Fetch + p.Gateway) / bytesPerGB,
		Serve: (p.Serve + p.WayIn()) / bytesPerGB, Zone: p.Zone / bytesPerGB,
		Node: p.Node / 3600,
	}
}

// WayIn returns what a balancer and the readers' zones add to the price of a GB that is served.
func (p *Prices) WayIn() float64 { return p.Balancer + p.CrossZoneReaders*p.Zone }

// sharedReads is how often a zone reads an object from another one, while the object is cached there. From
// the third read on, a node keeps small objects of other nodes in its memory.
const sharedReads = 3

// SharedSize returns the size of the largest objects that cost less if one zone fetches them from S3 and
// the others read them from there, than if each zone fetches them. It is math.MaxInt64 if all do.
//
// Another zone pays for sharedReads transfers in the first case, and for a GET and its bytes in the second.
func (p *Prices) SharedSize() int64 {
	r := p.Rates()
	perByte := sharedReads*r.Zone - r.Fetch
	if perByte <= 0 || r.Get/perByte >= math.MaxInt64 {
		return math.MaxInt64
	}
	return int64(r.Get / perByte)
}

// Bill returns what the counted requests cost.
func (p *Prices) Bill(c *Counts) Bill {
	r := p.Rates()
	return Bill{S3Alone: S3Alone.cost(c, &r), Paid: Paid.cost(c, &r), Nodes: float64(c[NodeSeconds]) * r.Node}
}
