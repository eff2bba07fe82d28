package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"rookery/internal/config"
	"rookery/internal/cost/estimate"
	"rookery/internal/lib/duration"
	"rookery/internal/run"
)

// estimateSettings are the flags that describe the clusters and the prices. They replace what the configuration says.
type estimateSettings struct {
	Config string `help:"Take prices and cache settings from this configuration instead of the defaults." placeholder:"FILE"`

	Disk   []byteSize `help:"Sizes of a node's disk to compare, such as 100GiB,1TiB. The default is cache.disk, and further sizes that suit the logs." placeholder:"SIZE"`
	Nodes  []int      `help:"Numbers of nodes to compare. The default is 1 and 3, or cluster.expect if that is above 1, and also the number that the load needs." placeholder:"N"`
	Zones  []int      `help:"Numbers of zones." default:"1,3"`
	Spread []string   `help:"Settings of cluster.spread, for several zones." enum:"cluster,zone,auto" default:"cluster,zone,auto"`
	Memory *byteSize  `help:"Each node's cache.memory." placeholder:"SIZE"`
	TTL    *ttlFlag   `help:"The TTL of all objects, such as 10m or 7d. Without it or one in --config, each read is revalidated." placeholder:"DURATION"`

	NodeGbit     float64 `help:"How many Gbit/s a node can send." default:"10" placeholder:"N"`
	NodeRequests float64 `help:"How many requests a node can answer in a second." default:"20000" placeholder:"N"`

	Prices    *string            `help:"Where nodes and readers are, seen from S3: ${enum}." enum:"same_region,other_region,internet,aws_to_internet" placeholder:"PRESET"`
	Price     map[string]float64 `help:"A setting of the section prices, such as gateway_per_gb=0.045. May be repeated." mapsep:"," placeholder:"KEY=PRICE"`
	NodePrice *float64           `help:"The price of a node for an hour." placeholder:"PRICE"`
	DiskPrice float64            `help:"The price of a GB of disk for a month." placeholder:"PRICE"`

	BehindCDN   bool `help:"Leave out the requests that CloudFront has answered from its own cache."`
	PrefixDepth *int `help:"How many levels of a key form its prefix." placeholder:"N"`
	Top         int  `help:"How many prefixes to list." default:"10"`
}

// The limits of the flags. More would take much time, or make the sample small.
const (
	maxEstimateDisks, maxEstimateLayouts = 8, 32
	maxEstimateNodes, maxEstimateZones   = estimate.MaxNodes, 9
	maxEstimatePrice                     = 1e9
)

// byteSize is a flag such as 10GiB.
type byteSize int64

// UnmarshalText refuses an invalid size, as a usage error.
func (b *byteSize) UnmarshalText(text []byte) error {
	n, err := config.ParseSize(string(text))
	if err == nil && (n < 64<<20 || n > 1<<50) {
		err = fmt.Errorf("%q: want a size from 64MiB to 1024TiB", text)
	}
	*b = byteSize(n)
	return err
}

// ttlFlag is a flag such as 7d.
type ttlFlag time.Duration

// UnmarshalText refuses an invalid duration, as a usage error.
func (l *ttlFlag) UnmarshalText(text []byte) error {
	d, err := duration.Parse(string(text))
	if err == nil && d < 0 {
		err = fmt.Errorf("%q is negative", text)
	}
	*l = ttlFlag(d)
	return err
}

// Validate finds usage errors.
func (s *estimateSettings) Validate() error {
	outside := func(most int) func(int) bool { return func(n int) bool { return n < 1 || n > most } }
	switch {
	case len(s.Disk) > maxEstimateDisks:
		return fmt.Errorf("--disk: want at most %d sizes", maxEstimateDisks)
	case slices.ContainsFunc(s.Nodes, outside(maxEstimateNodes)):
		return fmt.Errorf("--nodes: want numbers from 1 to %d", maxEstimateNodes)
	case slices.ContainsFunc(s.Zones, outside(maxEstimateZones)):
		return fmt.Errorf("--zones: want numbers from 1 to %d", maxEstimateZones)
	case len(s.layouts(maxEstimateZones)) == 0:
		return errors.New("--nodes and --zones: want at least one node in each zone")
	case len(s.layouts(maxEstimateZones)) > maxEstimateLayouts:
		return fmt.Errorf("--nodes, --zones and --spread: want at most %d combinations", maxEstimateLayouts)
	case s.PrefixDepth != nil && outside(8)(*s.PrefixDepth):
		return errors.New("--prefix-depth: want 1 to 8")
	case !(s.NodeGbit > 0 && s.NodeRequests > 0): // also for NaN
		return errors.New("--node-gbit and --node-requests: want numbers above 0")
	case s.Price["cross_zone_readers"] > 1:
		return errors.New("--price cross_zone_readers: want a share from 0 to 1")
	case outside(1000)(s.Top):
		return errors.New("--top: want 1 to 1000")
	}
	return s.setPrices(&config.Prices{})
}

// layouts returns the combinations of the flags that have a node in each zone. expect is cluster.expect.
func (s *estimateSettings) layouts(expect int) (all []estimate.Layout) {
	nodes := s.Nodes
	switch {
	case len(nodes) > 0:
	case expect > 1:
		nodes = []int{expect}
	default:
		nodes = []int{1, 3}
	}
	for _, n := range nodes {
		for _, zones := range s.Zones {
			for _, spread := range s.Spread {
				l := estimate.Layout{Nodes: n, Zones: zones, Spread: spread}
				if zones == 1 {
					l.Spread = estimate.SpreadCluster
				}
				if zones <= n && !slices.Contains(all, l) {
					all = append(all, l)
				}
			}
		}
	}
	return all
}

// setPrices applies the flags for single prices.
func (s *estimateSettings) setPrices(p *config.Prices) error {
	keys := map[string]*float64{
		"get_per_1000": &p.GetPer1000, "list_per_1000": &p.ListPer1000, "kms_per_10000": &p.KMSPer10000,
		"egress_per_gb": &p.EgressPerGB, "fetch_per_gb": &p.FetchPerGB, "serve_per_gb": &p.ServePerGB,
		"gateway_per_gb": &p.GatewayPerGB, "cross_zone_per_gb": &p.CrossZonePerGB, "node_per_hour": &p.NodePerHour,
		"balancer_per_gb": &p.BalancerPerGB, "cross_zone_readers": &p.CrossZoneReaders,
	}
	given := []float64{s.DiskPrice}
	for key, price := range s.Price {
		if keys[key] == nil {
			return fmt.Errorf("--price: no key %q: want one of %s", key,
				strings.Join(slices.Sorted(maps.Keys(keys)), ", "))
		}
		*keys[key], given = price, append(given, price)
	}
	if s.NodePrice != nil {
		p.NodePerHour, given = *s.NodePrice, append(given, *s.NodePrice)
	}
	for _, price := range given {
		if math.IsNaN(price) || price < 0 || price > maxEstimatePrice {
			return fmt.Errorf("a price of %g: want 0 to %g", price, maxEstimatePrice)
		}
	}
	return nil
}

// configuration returns the configuration with the flags' settings.
func (s *estimateSettings) configuration(p *process) (*config.Config, error) {
	const defaults = "node: {name: estimate}\nadmin: {token: unused}\n" +
		"buckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}, cache: {profile: strict}}]"
	cfg, _, err := config.Parse("the default configuration", []byte(defaults), p.getenv)
	if err != nil {
		return nil, err
	}
	cfg.Buckets = nil
	if s.Config != "" {
		if cfg, err = parseConfigFile(s.Config, p.getenv); err != nil {
			return nil, err
		}
	}
	if s.Prices != nil {
		serve, was := cfg.Prices.ServePerGB, cfg.Prices.Preset
		if cfg.Prices.UsePreset(*s.Prices); cfg.Prices.ServePerGB == 0 && was != "aws_to_internet" {
			cfg.Prices.ServePerGB = serve // the file's own price
		}
	}
	if s.Memory != nil {
		cfg.Cache.MemoryBytes = int64(*s.Memory)
	}
	if s.PrefixDepth != nil {
		cfg.Savings.PrefixDepth = *s.PrefixDepth
	}
	return cfg, s.setPrices(&cfg.Prices)
}

// parseConfigFile does not open the certificates and secrets that the file names: they may be only on the nodes.
func parseConfigFile(path string, getenv config.Getenv) (*config.Config, error) {
	text, err := readConfigFile(path)
	if err != nil {
		return nil, err
	}
	cfg, _, err := config.Parse(path, text, getenv)
	return cfg, err
}

func readConfigFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, config.MaxFileBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	return text, nil
}

func (s *estimateSettings) options(p *process) (estimate.Options, error) {
	cfg, err := s.configuration(p)
	if err != nil {
		return estimate.Options{}, err
	}
	o := run.EstimateOptions(cfg)
	o.Layouts = s.layouts(cfg.Cluster.Expect)
	o.NodeLoad, o.AddNodes = estimate.Load{Requests: s.NodeRequests, Gbit: s.NodeGbit}, len(s.Nodes) == 0
	o.MoreDisks = 4
	o.DiskPrice = s.DiskPrice
	o.Prefixes = s.Top
	o.BehindCDN = s.BehindCDN
	if len(o.Layouts) == 0 {
		return o, errors.New("--zones: want at least one node in each zone: add --nodes")
	}
	if len(s.Disk) > 0 {
		o.Disks, o.MoreDisks = nil, 0
		for _, disk := range s.Disk {
			o.Disks = append(o.Disks, int64(disk))
		}
	}
	if s.TTL != nil {
		for _, b := range o.Buckets {
			b.SetTTL(time.Duration(*s.TTL))
		}
	}
	return o, nil
}
