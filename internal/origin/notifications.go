package origin

import (
	"context"

	"rookery/internal/origin/s3client"
)

// Notifications calls s3client.Client.Notifications on the first replica.
func (o *Origin) Notifications(ctx context.Context) (s3client.Notifications, error) {
	return o.replicas[0].client.Notifications(ctx)
}
