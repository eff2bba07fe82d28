package run

import (
	"rookery/internal/config"
	"rookery/internal/origin"
	"rookery/internal/origin/s3client"
)

// originOptions returns the settings of a bucket's S3 and of its replicas, in this order.
func (n *Node) originOptions(b *config.Bucket) []origin.Options {
	all := []origin.Options{n.replicaOptions(b, "", &b.S3.Location)}
	for i := range b.S3.Replicas {
		r := &b.S3.Replicas[i]
		all = append(all, n.replicaOptions(b, r.Name, &r.Location))
	}
	return all
}

func (n *Node) replicaOptions(b *config.Bucket, replica string, p *config.Location) origin.Options {
	return origin.Options{
		Name: b.Name, Replica: replica, Bucket: p.Bucket, Prefix: b.S3.Prefix, Region: p.Region, Endpoint: p.Endpoint,
		AccessKey: string(p.AccessKey), SecretKey: string(p.SecretKey),
		SessionToken: string(p.Credentials.SessionToken),
		Anonymous:    p.Anonymous, KeysFromFile: p.Credentials.Path != "",
		Near: p.Zone != "" && p.Zone == n.cfg.Node.Zone, Weight: p.Weight, PathStyle: p.PathStyle, CAFile: p.CAFile,
		AllowLinkLocal: n.cfg.Network.AllowLinkLocal, Timeout: p.Timeout,
		MaxConns: b.S3.MaxConns, Log: n.log, Metrics: n.metrics,
		RequesterPays: p.RequesterPays, Used: n.countS3(b.Name), Reserve: n.reserveUpload,
		Timed: n.durations.ofReplica(b.Name, replica),
	}
}

// maxChecks is how many buckets are checked at the same time.
const maxChecks = 32

// useOrigin is called once for each origin that goes into use.
func (n *Node) useOrigin(o *origin.Origin) {
	o.Show()
	if n.options.CheckBuckets {
		o.Watch(n.checks)
	}
}

// renewCredentials gives an origin the credentials that are in files now.
func renewCredentials(o *origin.Origin, s *config.S3) {
	all := []config.Location{s.Location}
	for _, r := range s.Replicas {
		all = append(all, r.Location)
	}
	for i, p := range all {
		if p.Credentials.Path != "" && p.AccessKey != "" {
			o.Renew(i, s3client.Credentials{
				AccessKey: string(p.AccessKey), SecretKey: string(p.SecretKey),
				SessionToken: string(p.Credentials.SessionToken),
			})
		}
	}
}

var routings = map[config.Routing]origin.Routing{config.ByLatency: origin.ByLatency, config.ByWeight: origin.ByWeight}

func originProtection(s *config.S3) origin.Protection {
	c := origin.Protection{
		Breaker:     origin.Breaker(s.Protection.Breaker),
		MaxRequests: s.MaxConns, RequestsPerSecond: s.Protection.RequestsPerSecond, Routing: routings[s.Routing],
	}
	if s.Protection.Hedge.Enabled {
		c.Hedge = origin.Hedge{Quantile: s.Protection.Hedge.Quantile, MaxExtra: s.Protection.Hedge.MaxExtra}
	}
	return c
}
