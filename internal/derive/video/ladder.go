package video

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// rung is one of the files of a ladder.
type rung struct {
	suffix  string // "" for the requested file itself
	key     object.Key
	info    *object.Info
	outline *outline
}

// withSuffix puts a suffix before the extension of a name.
func withSuffix(name, suffix string) string {
	extension := path.Ext(name)
	return strings.TrimSuffix(name, extension) + suffix + extension
}

// findRungs returns the files of the ladder that exist beside the requested name. Each is found as the player's own
// request for it will be: through the hooks and the guard. It fails if the client may not read one of them.
func (h *handler) findRungs(ctx context.Context, x *serve.Exchange) (rungs []rung, err error) {
	name := x.RequestedName()
	if x.Op.Version != "" || name == "" || strings.HasSuffix(name, "/") {
		return nil, nil
	}
	who, hidden := x.Access().Identity(), serve.HiddenNamesOf(&x.Bucket.Route)
	isSignedForOne := x.Access().HoldsLink()
	for _, suffix := range h.Ladder {
		p := x.Trials().TryOther(ctx, withSuffix(name, suffix))
		switch {
		case p.Outcome == serve.Failed:
			return nil, p.Err
		case p.Key == x.Key(): // a hook gives one object for several names
		case p.Outcome == serve.Found && !isSignedForOne:
			rungs = append(rungs, rung{suffix: suffix, key: p.Key, info: p.Info})
		case p.Outcome == serve.Found,
			p.Outcome == serve.Refused && !hidden.Has(p.Key.Name) && x.Trials().MayExist(ctx, p.Key):
			denied := &auth.Denied{Reason: auth.NoRight, Who: who}
			return nil, x.Access().DenyRight(denied, s3api.Right{Action: auth.Read, Name: p.Key.Name})
		}
	}
	return rungs, nil
}

// readRung reads the outline of a file. It begins again once if the file has changed.
func (h *handler) readRung(ctx context.Context, x *serve.Exchange, r *rung) (err error) {
	if r.outline, err = h.outlineOf(ctx, x, r.key, versionOf(r.info)); isReplaced(err) {
		if r.info, err = confirm(ctx, x, r.key); err == nil {
			r.outline, err = h.outlineOf(ctx, x, r.key, versionOf(r.info))
		}
	}
	switch {
	case isReplaced(err):
		return object.ErrGone
	case err == nil && r.outline.Refusal != nil:
		return r.outline.Refusal
	}
	return err
}

// serveLadder serves the master playlist of several files. own is the info of the requested file, or nil if that does
// not exist. The playlist is not stored, because it depends on several objects and on the client's rights.
func (h *handler) serveLadder(ctx context.Context, x *serve.Exchange, rungs []rung, own *object.Info) error {
	for i := range rungs {
		if err := h.readRung(ctx, x, &rungs[i]); err != nil {
			return err
		}
		if !rungs[i].outline.isInStepWith(rungs[0].outline) {
			return errUnevenLadder
		}
	}
	if own != nil { // it is often the original from which the others were made, and may be of any kind
		r := rung{key: x.Key(), info: own}
		err := h.readRung(ctx, x, &r)
		if refused, ok := errors.AsType[*object.DeriveError](err); err != nil && (!ok || refused.Status >= 500) {
			return err
		}
		if err == nil && !r.outline.IsRotated && r.outline.isInStepWith(rungs[0].outline) {
			rungs = append(rungs, r)
		}
	}
	l, err := h.linksOf(x)
	if err != nil {
		return err
	}
	if l.credentials != nil {
		x.ForcePrivate()
	}
	text, err := ladderOf(x, rungs, l)
	if err != nil {
		return err
	}
	return h.respond(x, rungs, text)
}

// ladderOf writes the master playlist. Its addresses are those of each file, and all streams share the sound of the
// last file that has one.
func ladderOf(x *serve.Exchange, rungs []rung, l links) (text []byte, err error) {
	target, folder := 0, "./"
	for _, r := range rungs {
		target = max(target, r.outline.Target)
	}
	if x.Trials().IsAliased() {
		folder = "../"
	}
	link := func(r rung, track string) string {
		query := address{part: partMedia, version: versionOf(r.info), track: track}.reference("")[1:]
		if r.outline.Target != target {
			query = targetParameter + "=" + strconv.Itoa(target) + "&" + query
		}
		l.path = folder + s3api.Escape(withSuffix(lastSegment(x), r.suffix))
		uri, failed := l.to(query)
		err = errors.Join(err, failed)
		return uri
	}
	var all master
	for _, r := range rungs {
		if s := r.outline.Source; s != nil {
			s.uri = link(r, s.Name)
			all.streams = append(all.streams, *s)
		}
		if len(r.outline.Sounds) > 0 && (r.suffix != "" || all.sounds == nil) {
			all.sounds = r.outline.Sounds
			for i := range all.sounds {
				all.sounds[i].uri = link(r, all.sounds[i].Name)
			}
		}
	}
	return all.text(), err
}

// respond answers with the master playlist of a ladder. It is as private as the most private of its files.
func (h *handler) respond(x *serve.Exchange, rungs []rung, text []byte) error {
	var controls []object.Field
	for _, r := range rungs {
		controls = append(controls, r.info.Header...)
	}
	header := revalidated(slices.DeleteFunc(controls, func(f object.Field) bool { return f.Name != "Cache-Control" }))
	if h.negotiate(x) {
		text = h.compress(&header, text)
	}
	sum := sha256.Sum256(text)
	etag := `"` + hex.EncodeToString(sum[:20]) + `"`
	header = append(header, object.Field{Name: "ETag", Value: etag})
	x.Event.Key = x.Key()
	if strings.Contains(x.Request.List("If-None-Match"), etag) {
		x.Respond(http.StatusNotModified, "", header...)
		return nil
	}
	header = append(header, object.Field{Name: "Content-Type", Value: playlistType},
		object.Field{Name: "Content-Length", Value: strconv.Itoa(len(text))})
	if x.Request.Method == http.MethodHead {
		text = nil
	}
	x.Respond(http.StatusOK, string(text), header...)
	return nil
}
