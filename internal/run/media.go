package run

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/auth/limit"
	"rookery/internal/config"
	"rookery/internal/derive/image"
	"rookery/internal/derive/image/spec"
	"rookery/internal/derive/image/watermark"
	"rookery/internal/derive/video"
	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/run/access"
	"rookery/internal/serve"
)

// indexShare is the part of derive.memory that cached indexes may use in addition to it.
const indexShare = 8

// media creates the handlers of images and video, and owns what they keep across reloads. Safe for concurrent use.
type media struct {
	programs   programs
	metrics    *image.Metrics
	web        *watermark.Web
	indexBytes atomic.Int64 // the memory for cached indexes of videos

	mu       sync.Mutex                       // guards limiters
	limiters map[newVariantsOf]*limit.Limiter // kept, so that a reload gives no client a new allowance
}

// programs finds the programs that make images and video.
type programs interface {
	// setEngine gives the settings their engine, or fails if its program is missing or does not fit.
	setEngine(ctx context.Context, s *image.Settings, name spec.Engine) error
	// findFFmpeg begins to look for ffmpeg in the background.
	findFFmpeg()
	// awaitFFmpeg returns ffmpeg, or nil if there is none.
	awaitFFmpeg(ctx context.Context) (*ffmpeg.Program, error)
}

type newVariantsOf struct {
	bucket string
	rate   limit.Rate
}

func newMedia(e env, programs programs) *media {
	return &media{
		programs: programs,
		metrics:  image.NewMetrics(e.metrics),
		web:      watermark.NewWeb(watermark.WebOptions{AllowLinkLocal: e.cfg.Network.AllowLinkLocal, Now: time.Now}),
		limiters: map[newVariantsOf]*limit.Limiter{},
	}
}

func (m *media) limiter(bucket string, rate limit.Rate) *limit.Limiter {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := newVariantsOf{bucket, rate}
	if m.limiters[key] == nil {
		m.limiters[key] = limit.New(limit.Rates{PerAddress: rate, PerSubject: rate}, time.Now())
	}
	return m.limiters[key]
}

// imageHandlers returns the handlers of a bucket's images and of their infos. Without images, the first only refuses
// links to variants, and the second is nil. It tells the route about the watermarks and the handlers' query parameters.
func (m *media) imageHandlers(
	ctx context.Context, r *serve.Route, c *config.Images,
) (images, info serve.Middleware, err error) {
	if !c.Enabled {
		return image.RefuseLinks, nil, nil
	}
	s, err := m.imageSettings(ctx, r.Bucket, c)
	if err != nil {
		return nil, nil, err
	}
	if s.Watermarks != nil {
		r.Originals = s.Watermarks
	}
	if r.S3Access != nil {
		r.S3Access.Ignores = image.IsParameter
	}
	images, err = image.New(s, m.metrics)
	return images, image.NewInfo(s), err
}

func (m *media) imageSettings(ctx context.Context, bucket string, c *config.Images) (image.Settings, error) {
	rate := limit.Rate{Requests: c.NewVariants.PerSecond, Burst: c.NewVariants.Burst}
	s := image.Settings{
		Allow: image.Allow(c.Allow), Presets: c.Presets, Defaults: c.Defaults(),
		Limits:      image.Limits{Bytes: c.MaxBytes, Pixels: c.MaxPixels, Side: c.MaxSide, Frames: c.MaxFrames},
		MaxVariants: c.MaxVariants,
		NewVariants: m.limiter(bucket, rate),
	}
	if err := m.programs.setEngine(ctx, &s, spec.Engine(c.Engine)); err != nil {
		return s, err
	}
	if len(c.Watermarks) > 0 {
		rules, err := watermarkRules(c.Watermarks)
		if err != nil {
			return s, err
		}
		s.Watermarks = watermark.New(rules, m.web)
	}
	return s, nil
}

func watermarkRules(all []config.Watermark) ([]watermark.Rule, error) {
	rules := make([]watermark.Rule, len(all))
	for i := range all {
		claims, err := access.Conditions(all[i].OriginalClaims)
		if err != nil {
			return nil, fmt.Errorf("original_claims: %w", err)
		}
		rules[i] = watermark.Rule{Matches: all[i].Matches, OriginalClaims: claims}
		for _, m := range all[i].Marks {
			rules[i].Marks = append(rules[i].Marks, watermark.Mark{Mark: m.Mark, Source: m.Source})
		}
	}
	return rules, nil
}

// videoHandler returns the handler of a bucket's playlists and posters; nil if it has none. It adds the handler's query
// parameters to those that imageHandlers has told the route about.
func (m *media) videoHandler(
	ctx context.Context, r *serve.Route, cfg *config.Config, b *config.Bucket,
) (serve.Middleware, error) {
	if !b.Video.Enabled {
		return video.RefuseLinks, nil
	}
	m.indexBytes.Store(cfg.Derive.MemoryBytes / indexShare)
	m.programs.findFFmpeg()
	s := video.Settings{
		FFmpeg: m.programs.awaitFFmpeg, Ahead: b.Video.Ahead,
		MaxIndexBytes: b.Video.MaxIndexBytes, MemoryBytes: cfg.Derive.MemoryBytes,
		Ladder: b.Video.Ladder, Delivery: deliveryOf(b),
	}
	for _, one := range b.Video.Renditions {
		s.Renditions = append(s.Renditions, ffmpeg.Rendition{Height: one.Height, Bitrate: int64(one.Bitrate)})
	}
	posters, err := m.imageSettings(ctx, r.Bucket, b.PosterImages())
	if err != nil {
		return nil, err
	}
	if s.Posters, err = image.NewStills(posters, m.metrics); err != nil {
		return nil, err
	}
	if r.S3Access != nil {
		others := r.S3Access.Ignores
		r.S3Access.Ignores = func(name string) bool {
			return video.IsParameter(name) || image.IsParameter(name) || others != nil && others(name)
		}
	} else {
		r.Middleware = append(r.Middleware, video.Alias(b.Video.Ladder))
	}
	return video.New(s), nil
}

// refuseWithheldVideo returns a handler that refuses playlists and posters where a hook enforces a transform; nil if
// the bucket needs none. marks are the route's watermarks.
func refuseWithheldVideo(b *config.Bucket, marks serve.Originals) serve.Middleware {
	if !b.Video.Enabled || len(b.Transforms) == 0 {
		return nil
	}
	return video.RefuseWithheld(marks)
}
