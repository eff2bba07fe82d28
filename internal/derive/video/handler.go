package video

import (
	"cmp"
	"context"

	"rookery/internal/derive/image"
	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/object"
	"rookery/internal/serve"
)

// FindFFmpeg returns the node's ffmpeg, or nil if it has none. It may wait, and fails if the result is still unknown.
type FindFFmpeg func(context.Context) (*ffmpeg.Program, error)

// Settings are those of one bucket.
type Settings struct {
	FFmpeg        FindFFmpeg
	Renditions    []ffmpeg.Rendition
	Ahead         int // transcoded segments that are made after the one that a client has read
	MaxIndexBytes int64
	MemoryBytes   int64 // of the workers; a rendition that needs more is not offered
	Posters       *image.Stills
	Ladder        []string // the suffixes of files that are encoded already
	Delivery
}

// New returns the middleware for a route's Variants. It must run before that of images.
func New(s Settings) serve.Middleware {
	return func(next serve.Handler) serve.Handler { return &handler{Settings: &s, next: next} }
}

type handler struct {
	*Settings
	next serve.Handler
	// program is the result of FFmpeg. It is set in a copy of the handler for each request.
	program *ffmpeg.Program
}

func (h *handler) Serve(ctx context.Context, x *serve.Exchange) error {
	if x.Target.Query == "" || x.Variant.Description != "" {
		return h.next.Serve(ctx, x)
	}
	a, isNamed, refused := addressOf(x.Target.Query)
	if !isNamed {
		return h.next.Serve(ctx, x)
	}
	source := &object.ReadRequest{Key: x.Key(), HeadOnly: true, AcceptsPartial: true, CacheControl: control(x)}
	info, err := x.Unchecked().LookUp(ctx, source)
	switch {
	case err == nil && isPage(ctx, x, info): // the query belongs to the page
		return h.next.Serve(ctx, x)
	case refused != nil:
		return cmp.Or(err, refused)
	}
	program, unknown := h.FFmpeg(ctx)
	if unknown != nil {
		return unknown
	}
	h = &handler{Settings: h.Settings, next: h.next, program: program}
	if refused := h.permit(x, a); refused != nil {
		return refused
	}
	if a.version != "" {
		return h.serveNamed(ctx, x, a, info, err)
	}
	if a.part == partMaster {
		return h.serveMaster(ctx, x, info, err)
	}
	if err != nil {
		return err
	}
	return h.serveCurrent(ctx, x, a, info)
}

// serveMaster serves the playlist of a ladder, or else that of the source. info and err are the result of the source's
// look-up.
func (h *handler) serveMaster(ctx context.Context, x *serve.Exchange, info *object.Info, err error) error {
	if err != nil && !isAbsence(err) {
		return err
	}
	switch rungs, refused := h.findRungs(ctx, x); {
	case refused != nil:
		return refused
	case len(rungs) > 0:
		return h.serveLadder(ctx, x, rungs, info)
	case err != nil:
		return err
	}
	return h.serveCurrent(ctx, x, address{part: partMaster}, info)
}

// control returns those of the client's cache directives that apply to the handler's own reads too.
func control(x *serve.Exchange) *object.CacheControl {
	c := x.Objects().CacheControl()
	if c == nil {
		return nil
	}
	return &object.CacheControl{
		OnlyIfCached: c.OnlyIfCached, NoStore: c.NoStore, MaxAge: object.NoLimit, MaxStale: c.MaxStale,
	}
}

// permit returns an error unless the client may have what it asks for.
func (h *handler) permit(x *serve.Exchange, a address) error {
	switch {
	case a.part != partPoster && x.Access().IsWithheld():
		return x.Access().DenyOriginal()
	case a.part != partPoster:
		return nil
	case h.program == nil:
		return errNoFFmpeg
	}
	return h.Posters.Check(x)
}

// serveNamed serves an address that names a version. info and err are the result of the source's look-up. Another node
// may have written the address after a change that this one has not seen, so S3 confirms a contradiction.
func (h *handler) serveNamed(ctx context.Context, x *serve.Exchange, a address, info *object.Info, err error) error {
	if isCachedAbsence(err) || err == nil && versionOf(info) != a.version {
		info, err = confirm(ctx, x, x.Key())
	}
	switch {
	case err != nil:
		return err
	case versionOf(info) != a.version:
		return errReplaced
	}
	return h.serveVersion(ctx, x, a)
}

// serveCurrent serves a master playlist or a poster. It begins again once if the source changes meanwhile.
func (h *handler) serveCurrent(ctx context.Context, x *serve.Exchange, a address, info *object.Info) error {
	a.version = versionOf(info)
	err := h.serveVersion(ctx, x, a)
	if !isReplaced(err) {
		return err
	}
	x.Objects().Discard()
	if info, err = confirm(ctx, x, x.Key()); err != nil {
		return err
	}
	a.version = versionOf(info)
	if err = h.serveVersion(ctx, x, a); isReplaced(err) {
		return object.ErrGone
	}
	return err
}

func confirm(ctx context.Context, x *serve.Exchange, source object.Key) (*object.Info, error) {
	read := recheck(source)
	if read.CacheControl = control(x); read.OnlyStored() {
		return nil, object.ErrNotHeld
	}
	return x.Unchecked().LookUp(ctx, read)
}

// serveVersion serves an address whose version is that of the source.
func (h *handler) serveVersion(ctx context.Context, x *serve.Exchange, a address) error {
	if a.part == partMaster {
		return h.servePlaylist(ctx, x, h.describe(a))
	}
	video, err := h.outlineOf(ctx, x, x.Key(), a.version)
	if err != nil {
		return err
	}
	if err := video.check(a); err != nil {
		return err
	}
	switch a.part {
	case partPoster:
		return h.servePoster(ctx, x, a)
	case partMedia:
		return h.servePlaylist(ctx, x, h.describe(a))
	default:
		return h.serveSegment(ctx, x, a, video.Segments[a.track])
	}
}

// serveSegment serves a segment or an init segment. Only a client's request has later ones made, so the work stops when
// the player does.
func (h *handler) serveSegment(ctx context.Context, x *serve.Exchange, a address, count int) error {
	d := h.describe(a)
	x.Variant = serve.Variant{Description: d.String()}
	err := h.next.Serve(ctx, x)
	if err != nil || a.part != partSegment || d.kind() != kindTranscode || x.Request.Method != "GET" {
		return err
	}
	last := min(a.number+int64(h.Ahead), int64(count-1))
	for a.number < last {
		a.number++
		ahead := &object.ReadRequest{
			Key: h.keyOf(x.Key(), a), CacheControl: control(x), HeadOnly: true, Purpose: object.ToMakeAhead,
		}
		_, _ = x.Unchecked().LookUp(ctx, ahead) // the player's own request will get the error
	}
	return nil
}

func (h *handler) servePoster(ctx context.Context, x *serve.Exchange, a address) error {
	if a.number > 0 {
		window := address{part: partTimes, version: a.version, number: a.number / int64(timesWindow)}
		times, err := h.read(ctx, x, x.Key(), window)
		if err != nil {
			return err
		}
		a.number = frameTimes(times).snap(a.number)
	}
	return h.Posters.Serve(ctx, x, image.Still{Prefix: h.describe(a).String(), IsChosen: a.number > 0}, h.next)
}
