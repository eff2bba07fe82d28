package mirror

import (
	"context"
	"strings"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
)

// files finds the bytes of files by their hashes. The home of a hash is a file under whose name the cache has these
// bytes. A memo names it, for each repository separately.
type files struct {
	*bucket
	matches, mismatches *metrics.Counter
}

// smallBytes is the size up to which each commit has its own copy of a file from the large-file storage. That saves
// each read the search for the home.
const smallBytes = 256 << 10

// isLarge reports whether a file is only stored at its home.
func isLarge(etag string, size int64) bool { return size > smallBytes && hubname.IsSHA256(etag) }

// storedFile is a file whose info the cluster has.
type storedFile struct {
	name string
	info *object.Info
}

// memoFolder has the memos with the homes of a repository. No route leads to it.
const memoFolder = "hashes/"

func (f *files) memoKey(repo hubname.Repo, etag string) object.Key {
	return f.key(repo.Prefix() + memoFolder + strings.Trim(etag, `"`))
}

// KeepsMemo reports whether a name is that of a home's memo, in a repository whose files may match the pattern of a
// reserve. That reserve must keep the memo too, or later commits would not find the bytes.
func KeepsMemo(pattern, name string) bool {
	repo, rest, ok := hubname.CutPrefix(name)
	begin, _, _ := strings.Cut(pattern, "*")
	return ok && strings.HasPrefix(rest, memoFolder) &&
		(strings.HasPrefix(begin, repo.Prefix()) || strings.HasPrefix(repo.Prefix(), begin))
}

// setHome records the home of a hash. If that fails, a later commit fetches the bytes again.
func (f *files) setHome(ctx context.Context, repo hubname.Repo, etag, home string) {
	if !hubname.IsHash(etag) {
		return
	}
	if err := f.PutMemo(ctx, f.memoKey(repo, etag), home); err != nil {
		f.Log.Debug("cannot record where a file's bytes are", "key", f.key(home).String(), "err", err)
	}
}

// mayShare reports whether a file may get the bytes of another one. After a hard purge of a file, it gets no older
// bytes.
func (f *files) mayShare(name, etag string, other *object.Info) bool {
	return other != nil && other.ETag == etag && f.purgesSince(name, other.PurgeIndex) != purge.Dead
}

// otherHome returns the stored home of a file's hash; nil if there is none, or if it is the file itself.
func (f *files) otherHome(ctx context.Context, n hubname.Name, etag string) *storedFile {
	if !hubname.IsHash(etag) {
		return nil
	}
	home := f.Memo(ctx, f.memoKey(n.Repo, etag))
	if home == "" || home == n.String() {
		return nil
	}
	if info := f.Info(ctx, f.key(home)); f.mayShare(n.String(), etag, info) {
		return &storedFile{home, info}
	}
	return nil
}

// isWhole reports whether the cluster has all bytes of a file, which may be nil.
func (f *files) isWhole(ctx context.Context, file *storedFile) bool {
	return file != nil && f.Has(ctx, f.key(file.name), file.info, 0, file.info.Size)
}

// whole returns a name under which the cluster has all bytes of a file, or nil. etag is "" if it is not known.
func (f *files) whole(ctx context.Context, n hubname.Name, etag string) *storedFile {
	if info := f.stored(ctx, n); info != nil {
		if own := (&storedFile{n.String(), info}); f.isWhole(ctx, own) {
			return own
		}
		etag = info.ETag
	}
	if home := f.otherHome(ctx, n, etag); f.isWhole(ctx, home) {
		return home
	}
	return nil
}
