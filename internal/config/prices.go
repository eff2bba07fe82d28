package config

// Prices turn requests and bytes into money. See savings.Prices for what each is multiplied with.
type Prices struct {
	Preset   string
	Currency string

	GetPer1000, ListPer1000, KMSPer10000      float64
	EgressPerGB, FetchPerGB, ServePerGB       float64
	GatewayPerGB, CrossZonePerGB, NodePerHour float64
}

// presets are the prices that depend on where the nodes and the readers are: of a GB from S3 to the
// readers and to the nodes. They are AWS's list prices for us-east-1 in December 2026.
var presets = map[string]struct{ egress, fetch float64 }{
	"same_region":  {0, 0},
	"other_region": {0.02, 0.02},
	"internet":     {0.09, 0.09},
}

func (p *Prices) keys() keys {
	const preset = "same_region"
	usePreset := func(*section) { p.EgressPerGB, p.FetchPerGB = presets[p.Preset].egress, presets[p.Preset].fetch }
	return keys{
		key("preset", choice(&p.Preset, preset, oneOf(preset, "other_region", "internet")...).after(usePreset),
			"internet",
			"Where nodes and readers are, seen from S3. "+
				"It sets `egress_per_gb` and `fetch_per_gb`: 0 in S3's region, 0.02 in another one, 0.09 outside AWS"),
		key("currency", text(&p.Currency, plainText, "USD"), "EUR", "A label. Give all prices in this currency"),
		price("get_per_1000", &p.GetPer1000, 0.0004, "0.00043", "1,000 GETs and HEADs of S3"),
		price("list_per_1000", &p.ListPer1000, 0.005, "0.0054", "1,000 lists of S3"),
		price("kms_per_10000", &p.KMSPer10000, 0, "0.03",
			"10,000 requests to KMS, if the objects are encrypted with it and without bucket keys. "+
				"S3 sends one for each GET and HEAD"),
		price("egress_per_gb", &p.EgressPerGB, 0, "0.05", "A GB from S3 to the readers, if they read without Rookery"),
		price("fetch_per_gb", &p.FetchPerGB, 0, "0.02", "A GB from S3 to the nodes"),
		price("serve_per_gb", &p.ServePerGB, 0, "0.09", "A GB from the nodes to the readers"),
		price("gateway_per_gb", &p.GatewayPerGB, 0, "0.045",
			"A GB from S3 through a NAT gateway (0.045) or "+
				"an interface endpoint (0.01). Gateway endpoints cost nothing"),
		price("cross_zone_per_gb", &p.CrossZonePerGB, 0.02, "0.01",
			"A GB between nodes in different zones, for both directions together"),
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
			"How many directories of an object's name belong to the prefix that it is counted in: "+
				"with 2, `img/2026/a/b.png` counts for `img/2026/`"),
	}
}
