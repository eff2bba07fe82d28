package run

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"rookery/internal/config"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/peer/mesh"
	"rookery/internal/prewarm/prefetch"
	"rookery/internal/purge"
	"rookery/internal/purge/follow"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/node"
	"rookery/store"
)

// The listed names that may be prefetched get a share of cache.memory, up to a size at which adding a page still takes
// about a millisecond.
const namesShare, maxNameBytes = 128, 16 << 20

// prefetching connects the prefetcher to the node. It implements prefetch.Node. Safe for concurrent use.
type prefetching struct {
	all       *prefetch.Prefetcher
	live      *current
	disk      *store.Store
	purges    *purge.State
	follower  *follow.Follower
	telemetry *telemetry
	hidden    sync.Map // has the serve.HiddenNames of each configured bucket, once clients are served
	// warmer is set before the node joins its cluster. The cache needs the other fields first.
	warmer *warmer
}

func newPrefetching(e env, disk *store.Store, purges *purges, t *telemetry, others *mesh.Mesh) *prefetching {
	p := &prefetching{live: t.live, disk: disk, purges: purges.state, follower: purges.follower, telemetry: t}
	p.all = prefetch.New(p, others, min(e.cfg.Cache.MemoryBytes/namesShare, maxNameBytes))
	t.causes.IsGuess = p.all.Claim
	return p
}

func (p *prefetching) start(e env, w *warmer) {
	p.warmer = w
	p.all.Start()
	e.life.onStop("prefetching", p.all.Close)
}

// settingsOf returns the settings of a bucket that is prefetched, or nil. With auth.s3 each read needs S3 anyway.
func (p *prefetching) settingsOf(bucket string) *config.Bucket {
	if b := p.live.config().Bucket(bucket); b != nil && b.Prefetch && !b.Auth.S3.Enabled && b.HuggingFace == nil {
		return b
	}
	return nil
}

// hasLifetime reports whether an object is stored, and then served without S3 for a while.
func (p *prefetching) hasLifetime(b *config.Bucket, name string, info *object.Info) bool {
	if object.Resolve(name) != name && !hasLiteralNames(b, p.live.origin(b.Name)) {
		return false
	}
	policy := *b.Rules.For(name, &b.Freshness)
	if b.IsFollowed() && !p.follower.IsFollowed(b.Name, b.OriginID()) {
		policy = policy.Unfollowed()
	}
	life := policy.Lifetime(info)
	return life.Keep && life.Fresh > 0
}

// observer returns the observer of a route.
func (p *prefetching) observer(r *serve.Route) serve.Observer {
	p.hidden.Store(r.Bucket, serve.HiddenNamesOf(r))
	return p
}

// Done implements serve.Observer.
func (p *prefetching) Done(e *serve.Event) {
	isWanted := e.Cached && (e.Outcome != object.Hit || p.all.WantsHit(&e.Key, e.Offset, e.Sent, e.Started))
	if !isWanted || !isPlainDownload(e) {
		return
	}
	b, info := p.settingsOf(e.Bucket), object.Info{Size: e.Size, Header: *e.Header, Validated: e.Started}
	if b != nil && p.hasLifetime(b, e.Key.Name, &info) && p.purges.Leased(e.Started) {
		p.all.Report(&prefetch.Read{
			Key: e.Key, Info: new(info), Offset: e.Offset, Length: e.Sent,
			Outcome: e.Outcome, Collapsed: e.Collapsed, Client: e.ClientName(),
		})
	}
}

// isPlainDownload reports whether a client has got bytes of an object's current version, and a guess
// could have served it.
func isPlainDownload(e *serve.Event) bool {
	isCurrent := !e.IsDocument && e.Key.Version == "" && e.Key.Part == 0 && e.Variant == 0
	hasBytes := e.Status <= http.StatusPartialContent && e.Sent > 0
	return e.Kind == s3api.GetObject && isCurrent && hasBytes && e.Outcome != object.Bypass && !e.Requested
}

func (p *prefetching) listed(l *object.Listing) {
	if !l.Replica && p.settingsOf(l.Bucket) != nil {
		p.all.Listed(l)
	}
}

// ownLists passes this node's lists to the prefetcher, and then to the other nodes, if there are any.
type ownLists struct {
	prefetching *prefetching
	others      node.Announcer
}

// Announce implements node.Announcer.
func (o ownLists) Announce(ctx context.Context, l *object.Listing) {
	o.prefetching.listed(l)
	if o.others != nil {
		o.others.Announce(ctx, l)
	}
}

func (p *prefetching) MayGuess(key object.Key, size int64) bool {
	b := p.settingsOf(key.Bucket)
	if b == nil {
		return false
	}
	stored, _ := p.hidden.Load(b.Name)
	hidden, isKnown := stored.(serve.HiddenNames)
	return isKnown && !hidden.Has(key.Name) && p.hasLifetime(b, key.Name, &object.Info{Size: size})
}

func (p *prefetching) HasRoom(key object.Key, size int64) bool {
	isUsable := p.purges.Leased(time.Now()) && p.disk.Accepts(p.warmer.cache.WithOriginID(key), size)
	return isUsable && p.warmer.Busy(key.Bucket) == ""
}

func (p *prefetching) Owners(key object.Key, extent int64) []string {
	return p.warmer.Ring().Owners(key, extent)
}

func (p *prefetching) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	res, err := p.warmer.Open(ctx, req)
	if err != nil {
		p.warmer.cache.ForgetAbsence(req.Key)
	}
	return res, err
}

func (p *prefetching) Guessed(key object.Key, v object.Version, from, to int64) {
	p.disk.SkipNextRead(p.warmer.cache.WithOriginID(key), v, from, to)
}

func (p *prefetching) List(ctx context.Context, q object.Query) (next string, err error) {
	if p.isDirectoryBucket(q.Key.Bucket) {
		return "", errors.ErrUnsupported
	}
	if at := p.live.origin(q.Key.Bucket); at == nil || !at.HasRoom() {
		return "", object.ErrBusy
	}
	text, err := listAtS3(ctx, p.warmer.cache, q)
	if err != nil {
		return "", err
	}
	objects, token, err := s3client.ParseList(text)
	if token != "" && len(objects) > 0 {
		next = objects[len(objects)-1].Name
	}
	return next, err
}

// isDirectoryBucket reports whether a bucket's lists at S3 are unsorted and refuse start-after.
func (p *prefetching) isDirectoryBucket(bucket string) bool {
	if b := p.settingsOf(bucket); b != nil && b.S3.Bucket != object.Every {
		bucket = b.S3.Bucket
	}
	return object.HasSpecialSigning(bucket) && !strings.HasPrefix(bucket, "arn:")
}

func (p *prefetching) CountUse(u prefetch.Use) {
	requests, bytes := uint64(u.Requests), uint64(u.Bytes)
	p.telemetry.ledger.Add(u.Key.Bucket, u.Key.Name,
		savings.Counts{savings.UsedGuesses: requests, savings.UsedGuessBytes: bytes})
	if bytes > 0 {
		p.telemetry.clients.CountCharged(u.Key.Bucket, u.Client, savings.Charged{Gets: requests, Bytes: bytes})
	} else { // a revalidation
		p.telemetry.clients.CountCharged(u.Key.Bucket, u.Client, savings.Charged{Heads: requests})
	}
}
