package variants

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/store"
)

// renew updates a stored variant's info from source, the current info of the source object, and returns the new info.
// It returns nil if the variant is not completely stored, or was made from another version of the source.
func (v *Reader) renew(key object.Key, source *object.Info) *object.Info {
	stored, ok := v.Store.Info(key)
	if !ok || v.validity.CheckPurges(key, &stored) == purge.Dead {
		return nil
	}
	info := renewedBy(source, &stored)
	if info == nil || !v.hasBytes(&object.ReadRequest{Key: key}, info) || !v.validity.Lifetime(key, info).Keep {
		return nil
	}
	v.putInfo(key, info)
	return info
}

// put stores a variant, and reports whether all of it is stored.
func (v *Reader) put(key object.Key, info *object.Info, body []byte) bool {
	isStored := v.putInfo(key, info)
	if isStored {
		if err := v.putChunks(key, info, info.PurgeIndex, bytes.NewReader(body)); err != nil {
			v.Log.Debug("cannot store a variant", "key", key.String(), "err", err)
			isStored = false
		}
	}
	// Put a small variant in the hot set (the cache in memory) even if storing it has failed, because the hot set also
	// works without a disk.
	if info.Size <= store.HotMax && v.validity.Lifetime(key, info).Keep && v.Rings.Owns(key, 0, 0) {
		v.entries.PutHot(key, info, bytes.Clone(body), 0)
	}
	return isStored
}

// putInfo stores or renews a variant's info, and reports whether this version is now stored. Jobs finish in any order,
// so the store may already have a newer info, whose source was validated later. putInfo keeps such an info.
func (v *Reader) putInfo(key object.Key, info *object.Info) bool {
	mu := &v.storing[int(key.Hash()[0])%len(v.storing)]
	mu.Lock()
	defer mu.Unlock()
	if v.validity.CheckPurges(key, info) == purge.Dead {
		return false
	}
	stored, ok := v.Store.Info(key)
	if ok && stored.Validated.After(info.Validated) && v.validity.CheckPurges(key, &stored) == purge.Alive {
		return stored.Version == info.Version
	}
	return v.entries.PutInfo(key, info)
}

// putChunks stores all bytes of a variant.
func (v *Reader) putChunks(
	key object.Key, info *object.Info, purgeIndex object.PurgeIndex, body io.Reader,
) error {
	buf := make([]byte, object.ChunkLen(info.Size, 0))
	for chunk := range object.Chunks(info.Size) {
		data := buf[:object.ChunkLen(info.Size, chunk)]
		if _, err := io.ReadFull(body, data); err != nil {
			return fmt.Errorf("read chunk %d: %w", chunk, err)
		}
		if err := v.Store.PutChunk(key, info.Version, info.Size, chunk, purgeIndex, data); err != nil {
			return err
		}
	}
	return nil
}

// copyFromFormerOwner copies a variant from a node that used to be the variant's owner, and reports whether the
// variant's info is stored now. Concurrent readers share one transfer.
func (v *Reader) copyFromFormerOwner(ctx context.Context, key object.Key) bool {
	hash := key.Hash()
	if v.remote.IsAlone() || !v.Store.Accepts(key, 0) {
		return false
	}
	isCopied, _, _ := v.copying.Do(string(hash[:]), func() (any, error) {
		if _, ok := v.Store.Info(key); ok {
			return true, nil
		}
		info := v.remote.FormerInfo(ctx, key, "")
		return info != nil && v.copyVersion(ctx, key, info), nil
	})
	return isCopied.(bool)
}

// copyVersion copies a variant from a former owner, if that node has all of the variant's bytes. The request carries a
// purge mark, and the former owner must not send bytes from before that purge. As in package copies, the bytes are
// therefore stored with the mark as their purge index.
func (v *Reader) copyVersion(ctx context.Context, key object.Key, info *object.Info) bool {
	if info.Size > 0 {
		mark := v.validity.ReaderMark(key, info)
		get := v.remote.OpenBytes(ctx, &flight.Part{Key: key, Pin: info.Pin(), PurgeMark: mark, To: info.Size})
		if get == nil {
			return false
		}
		defer get.Close()
		if get.Length != info.Size || v.putChunks(key, info, mark, get.Body) != nil {
			return false
		}
		v.validity.Bucket(key).Count.FormerBytes.Add(int(info.Size))
	}
	return v.putInfo(key, info)
}
