package run

import (
	"context"
	"log/slog"

	"github.com/VictoriaMetrics/metrics"

	"rookery/gateway"
	"rookery/internal/config"
)

// PolicyWithoutNode returns the policy that a node with this configuration would have. It opens no origin and starts
// no worker. Requests under the policy still reach the policy servers and fetch the images of marks that cfg names.
func PolicyWithoutNode(ctx context.Context, cfg *config.Config) (gateway.Policy, error) {
	n := &Node{cfg: cfg, log: slog.New(slog.DiscardHandler), metrics: metrics.NewSet()}
	n.initGeneration(cfg)
	n.images, n.streams = n.newImageState(), n.newStreams()
	if err := n.openClientCAs(ctx); err != nil {
		return gateway.Policy{}, err
	}
	p, _, err := n.policyOf(ctx, cfg)
	return p, err
}
