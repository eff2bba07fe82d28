package config

// Routing decides which replica sends the bytes of objects.
type Routing string

// The values of Routing.
const (
	ByPriority Routing = "priority" // the first one that works
	ByLatency  Routing = "latency"  // the fastest one
	ByWeight   Routing = "weighted" // each of them, in the proportion of their weights
)

// Choice has the settings by which routing chooses a replica.
type Choice struct {
	Weight int    // 0 stands for 1
	Zone   string // nodes of this zone prefer the location; "" for none
}

func (o *S3) routingKey() keySpec {
	return key("routing", choice(&o.Routing, ByPriority, word[Routing]{"priority", ByPriority},
		word[Routing]{"latency", ByLatency}, word[Routing]{"weighted", ByWeight}), "latency",
		"How to [choose the replica](../guide/stores.md#replicas-and-regions) for a read")
}

func (c *Choice) keys() keys {
	return keys{
		key("weight", integer(&c.Weight, 0, 1000).as("", "`1`"), "3",
			"Relative share of reads with `routing: weighted`"),
		key("zone", text(&c.Zone, named, ""), "eu-1a",
			"Nodes in this zone [prefer this replica](../guide/stores.md#replicas-and-regions)"),
	}
}

// checkRouting refuses a choice without replicas, and warns of keys that have no effect. replicas
// are the sections of the replicas, and node is the node's zone.
func (o *S3) checkRouting(s *section, node *Node) {
	if o.Routing != ByPriority && len(o.Replicas) == 0 {
		s.fail("routing", "%s chooses between replicas, and there are none", o.Routing)
	}
	for _, replica := range append(s.list("replicas"), s) {
		if o.Routing != ByWeight && replica.has("weight") {
			s.doc.warn(replica.where("weight"), "%s: has no effect without routing: weighted", replica.key("weight"))
		}
		if node.lacksZone(s.doc) && replica.has("zone") {
			s.doc.warn(replica.where("zone"), "%s: has no effect on this node, because node.zone is not set",
				replica.key("zone"))
		}
	}
}
