package config

// Prices turn requests and bytes into money. See savings.Prices for what each is multiplied with.
type Prices struct {
	Preset   string
	Currency string

	GetPer1000, ListPer1000, KMSPer10000      float64
	EgressPerGB, FetchPerGB, ServePerGB       float64
	GatewayPerGB, CrossZonePerGB, NodePerHour float64
	BalancerPerGB, CrossZoneReaders           float64
}

// presets are the prices that depend on where the nodes and the readers are: of a GB from S3 to the
// readers, from S3 to the nodes, and from the nodes to the readers. They are AWS's list prices for us-east-1 in
// December 2026.
var presets = map[string]struct{ egress, fetch, serve float64 }{
	"same_region":     {0, 0, 0},
	"other_region":    {0.02, 0.02, 0},
	"internet":        {0.09, 0.09, 0},
	"aws_to_internet": {0.09, 0, 0.09},
}

// UsePreset sets the prices that the preset with this name decides.
func (p *Prices) UsePreset(name string) {
	of := presets[name]
	p.Preset, p.EgressPerGB, p.FetchPerGB, p.ServePerGB = name, of.egress, of.fetch, of.serve
}

func (p *Prices) keys() keys {
	const preset = "same_region"
	names := oneOf(preset, "other_region", "internet", "aws_to_internet")
	usePreset := func(*section) { p.UsePreset(p.Preset) }
	isShare := func(n float64) bool { return n >= 0 && n <= 1 }
	return keys{
		key("preset", choice(&p.Preset, preset, names...).after(usePreset),
			"internet",
			"[Sets](../guide/savings.md#your-prices) `egress_per_gb`, `fetch_per_gb` and `serve_per_gb`"),
		key("currency", text(&p.Currency, plainText, "USD"), "EUR", "A label for all prices"),
		price("get_per_1000", &p.GetPer1000, 0.0004, "0.00043", "1,000 GETs and HEADs at S3"),
		price("list_per_1000", &p.ListPer1000, 0.005, "0.0054", "1,000 listings at S3"),
		price("kms_per_10000", &p.KMSPer10000, 0, "0.03",
			"10,000 KMS requests. SSE-KMS without bucket keys costs one per GET and HEAD"),
		price("egress_per_gb", &p.EgressPerGB, 0, "0.05", "From S3 to readers, without Rookery"),
		price("fetch_per_gb", &p.FetchPerGB, 0, "0.02", "From S3 to nodes"),
		price("serve_per_gb", &p.ServePerGB, 0, "0.09", "From nodes to readers"),
		price("balancer_per_gb", &p.BalancerPerGB, 0, "0.006",
			"Through a Network (0.006) or Application (0.008) Load Balancer"),
		key("cross_zone_readers", number(&p.CrossZoneReaders, 0, "number from 0 to 1", isShare), "0.67",
			"Share of bytes that readers get from another zone"),
		price("gateway_per_gb", &p.GatewayPerGB, 0, "0.045",
			"From S3 through a NAT gateway (0.045) or interface endpoint (0.01). Gateway endpoints are free"),
		price("cross_zone_per_gb", &p.CrossZonePerGB, 0.02, "0.01",
			"Between zones, both directions together"),
		price("node_per_hour", &p.NodePerHour, 0, "0.34", "An hour of a node"),
	}
}

func price(name string, to *float64, initial float64, example, doc string) keySpec {
	return key(name, notNegative(to, initial), example, doc)
}

// Savings configures the ledger of what the cluster saves.
type Savings struct {
	PrefixDepth int
}

func (s *Savings) keys() keys {
	return keys{
		key("prefix_depth", integer(&s.PrefixDepth, 1, 8), "2",
			"Prefix levels by which savings are grouped: with 2, `img/2026/a/b.png` counts for `img/2026/`"),
	}
}
