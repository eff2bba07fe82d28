package run

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"rookery/internal/config"
	"rookery/internal/derive/image"
	"rookery/internal/derive/image/spec"
	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/serve"
)

// Check performs the parts of Start that use neither the network nor the data directory. It
// reads the files that the configuration names, and prepares a generation without fetching anything.
func Check(ctx context.Context, cfg *config.Config) error {
	e := offlineEnv(cfg)
	clientCAs, err := openClientCAs(cfg)
	if err != nil {
		return err
	}
	if _, err := openIdentity(cfg, clientCAs); err != nil {
		return err
	}
	if _, err := openAdminTLS(cfg); err != nil {
		return err
	}
	certificate, err := newCertificate(e, nil, nil)
	if err != nil {
		return err
	}
	d := newDraft(nil, cfg)
	defer d.drop()
	over, end := context.WithCancel(ctx)
	end() // so the guards fetch no keys
	if err = offlineRoutes(e, d, clientCAs).prepare(over, d); err == nil {
		_, err = certificate.listenerTLS(e, clientCAs)
	}
	origins := newOrigins(e, noMeter{}, nil)
	// origins.open would stop at the first error.
	return errors.Join(err, checkEngines(ctx, e), origins.openS3(ctx, d), origins.openRedis(d), e.life.close(ctx))
}

// PolicyWithoutNode returns the policy that a node with this configuration would have. It opens no origin and starts
// no worker. Requests under the policy still reach the policy servers and fetch the images of marks that cfg names.
func PolicyWithoutNode(ctx context.Context, cfg *config.Config) (serve.Policy, error) {
	clientCAs, err := openClientCAs(cfg)
	if err != nil {
		return serve.Policy{}, err
	}
	d := newDraft(nil, cfg)
	err = offlineRoutes(offlineEnv(cfg), d, clientCAs).prepare(ctx, d)
	return d.policy, err
}

// MissingRevocationList returns why a node would start but refuse all certificates of a CA; nil if it would not. It is
// for a configuration that has passed Check.
func MissingRevocationList(_ context.Context, cfg *config.Config) error {
	c, err := openClientCAs(cfg)
	if err != nil || c.files == nil {
		return err
	}
	return c.files.Value().CheckComplete()
}

// offlineEnv returns the env of a command that starts no node. Its log and its metrics go nowhere.
func offlineEnv(cfg *config.Config) env {
	return newEnv(cfg, Options{Log: slog.New(slog.DiscardHandler)})
}

// offlineRoutes returns routes whose handlers have no origins, no programs and no events.
func offlineRoutes(e env, d *draft, clientCAs *clientCAs) *routes {
	return newRoutes(e, newCurrent(d.next), clientCAs, newMedia(e, noPrograms{}), liveParts{})
}

// noMeter is the originMeter of commands that start no node.
type noMeter struct{}

func (noMeter) countS3(string) func(bucket, name string, u s3client.Usage) { return nil }

func (noMeter) explainS3(string) func(*object.Reply) (object.Cause, float64) { return nil }

func (noMeter) timeS3(_, _ string) func(time.Duration) { return nil }

func (noMeter) removeMetrics(unregister func()) { unregister() }

// noPrograms implements programs for commands that start no node. Images get no engine, and video has no ffmpeg.
type noPrograms struct{}

func (noPrograms) setEngine(context.Context, *image.Settings, spec.Engine) error { return nil }

func (noPrograms) findFFmpeg() {}

func (noPrograms) awaitFFmpeg(context.Context) (*ffmpeg.Program, error) { return nil, nil }
