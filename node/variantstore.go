package node

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/variants"
	"rookery/store"
)

// Lifetime implements variants.Node.
func (v *variantReader) Lifetime(key object.Key, info *object.Info) object.Lifetime {
	return v.validity.lifetime(key, info)
}

// Renew implements variants.Node.
func (v *variantReader) Renew(key object.Key, source *object.Info) *object.Info {
	stored, ok := v.store.Info(key)
	if !ok || v.validity.checkPurges(key, &stored) == purge.Dead {
		return nil
	}
	info := variants.RenewedBy(source, &stored)
	if info == nil || !v.hasBytes(&object.ReadRequest{Key: key}, info) || !v.validity.lifetime(key, info).Keep {
		return nil
	}
	v.putInfo(key, info)
	return info
}

// Put implements variants.Node.
func (v *variantReader) Put(key object.Key, info *object.Info, body []byte) bool {
	isStored := v.putInfo(key, info)
	if isStored {
		if err := v.putChunks(key, info, info.Note, bytes.NewReader(body)); err != nil {
			v.log.Debug("cannot store a variant", "key", key.String(), "err", err)
			isStored = false
		}
	}
	// The hot set also works without a disk.
	if info.Size <= store.HotMax && v.validity.lifetime(key, info).Keep && v.spread.owns(key, 0, 0) {
		v.entries.putHot(key, info, bytes.Clone(body), 0)
	}
	return isStored
}

// putInfo stores or renews a variant's info, and reports whether its version is the stored one now. Jobs end in any
// order, so the info does not replace one whose source was validated later.
func (v *variantReader) putInfo(key object.Key, info *object.Info) bool {
	mu := &v.storing[int(key.Hash()[0])%len(v.storing)]
	mu.Lock()
	defer mu.Unlock()
	if v.validity.checkPurges(key, info) == purge.Dead {
		return false
	}
	stored, ok := v.store.Info(key)
	if ok && stored.Validated.After(info.Validated) && v.validity.checkPurges(key, &stored) == purge.Alive {
		return stored.Version == info.Version
	}
	return v.entries.putInfo(key, info)
}

// putChunks stores all bytes of a variant.
func (v *variantReader) putChunks(
	key object.Key, info *object.Info, purgeIndex object.PurgeIndex, body io.Reader,
) error {
	buf := make([]byte, object.ChunkLen(info.Size, 0))
	for chunk := range object.Chunks(info.Size) {
		data := buf[:object.ChunkLen(info.Size, chunk)]
		if _, err := io.ReadFull(body, data); err != nil {
			return fmt.Errorf("read chunk %d: %w", chunk, err)
		}
		if err := v.store.PutChunk(key, info.Version, info.Size, chunk, purgeIndex, data); err != nil {
			return err
		}
	}
	return nil
}

// copyFromFormerOwner copies a variant from a node that owned it before, and reports whether its info is stored now.
// Concurrent readers share one copy.
func (v *variantReader) copyFromFormerOwner(ctx context.Context, key object.Key) bool {
	hash := key.Hash()
	if v.remote.isAlone() || !v.store.Accepts(key, 0) {
		return false
	}
	isCopied, _, _ := v.copying.Do(string(hash[:]), func() (any, error) {
		if _, ok := v.store.Info(key); ok {
			return true, nil
		}
		info := v.handOff.info(ctx, key, "", false)
		return info != nil && v.copyVersion(ctx, key, info), nil
	})
	return isCopied.(bool)
}

// copyVersion stores a former owner's variant, if that node has all of its bytes. They are stored with the purge
// mark that the request names, as in copyJob.copyBlocks.
func (v *variantReader) copyVersion(ctx context.Context, key object.Key, info *object.Info) bool {
	if info.Size > 0 {
		mark := v.Mark(key, info)
		whole := versionRange{key: key, pin: info.Pin(), mark: mark, bytes: interval{0, info.Size}}
		get, end := v.handOff.openBytes(ctx, whole)
		if get == nil {
			return false
		}
		defer get.Close()
		if end != info.Size || v.putChunks(key, info, mark, get.Body) != nil {
			return false
		}
		v.validity.bucket(key).count.formerBytes.Add(int(info.Size))
	}
	return v.putInfo(key, info)
}
