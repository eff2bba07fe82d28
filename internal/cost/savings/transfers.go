package savings

// Way is a path that bytes take after S3, and that may have a price.
type Way struct {
	Name   string // in JSON
	Title  string // follows a number of bytes
	Remedy string // whole sentences
}

// The ways. docs/guide/savings.md has a row for each.
var (
	toReaders = Way{
		"to_readers", "from the nodes to readers",
		"S3 alone would also charge for bytes to readers. To pay less for them, run the nodes beside the readers, " +
			"or put a CDN in front of the nodes.",
	}
	throughBalancer = Way{
		"balancer", "through the load balancer",
		"The load balancer charges for each GB. Let clients reach the nodes without it: by the Service in " +
			"Kubernetes, or by a DNS name with all their addresses. Or send readers of large objects directly to S3.",
	}
	toOtherZones = Way{
		"cross_zone_readers", "to readers in other zones",
		"Readers in another zone pay for each GB. Run nodes in each zone, and send clients to those of their own: " +
			"turn off the balancer's cross-zone balancing, or keep the chart's service.trafficDistribution.",
	}
	betweenZones = Way{
		"between_zones", "between nodes in different zones",
		"Nodes pay for each GB that they read from another zone. With cluster.spread: auto or zone, each zone " +
			"caches its own copies, which needs more disk. rookery savings --what-if compares the settings.",
	}
)

// Transfer is what the bytes on one way have cost.
type Transfer struct {
	Way
	Bytes uint64
	Cost  float64
}

// Transfers returns the ways that have cost anything. Together with the requests to S3 and their bytes, they make up
// Bill.Paid.
func (p *Prices) Transfers(c *Counts) (all []Transfer) {
	add := func(way Way, bytes, perGB float64) {
		if cost := bytes * perGB / bytesPerGB; cost > 0 {
			all = append(all, Transfer{way, uint64(bytes), cost})
		}
	}
	sent := c.sum(sentFigures)
	add(toReaders, sent, p.Serve)
	add(throughBalancer, sent, p.Balancer)
	add(toOtherZones, sent*p.CrossZoneReaders, p.Zone)
	add(betweenZones, float64(c[ZoneBytes]), p.Zone)
	return all
}
