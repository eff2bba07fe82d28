package peer

import (
	"errors"

	"rookery/internal/object"
)

// This file encodes the parts of requests and heads that belong to trees, in which nodes pass an object on.

// In a request, the byte after partTree holds the object.TreeRole in its lowest three bits, and the flags below in its
// other bits.
const (
	treeRole       = 1<<3 - 1
	treeKeeps      = 1 << 3
	treeLoaded     = 1 << 4
	treeLeftLacked = 1 << 5
	treeStarved    = 1 << 6
	treeKnownBits  = 1<<7 - 1
)

// maxZoneBytes limits the length of a zone's name in a request. Longer names are truncated, so names that differ only
// beyond this length count as the same zone.
const maxZoneBytes = 128

func flagIf[T byte | uint16](isSet bool, flag T) T {
	if isSet {
		return flag
	}
	return 0
}

// appendTree encodes the request's field Tree. It appends nothing if the request is not part of a tree.
func (r *request) appendTree(dst []byte) []byte {
	t := &r.read.Tree
	if t.Role == object.NoTree {
		return dst
	}
	flags := byte(t.Role) | flagIf[byte](t.Keeps, treeKeeps) | flagIf[byte](t.IsLoaded, treeLoaded) |
		flagIf[byte](t.LeftLacked, treeLeftLacked) | flagIf[byte](t.IsStarved, treeStarved)
	return appendBytes(appendBytes(append(dst, partTree, flags), cut(t.Zone, maxZoneBytes)), cut(t.Left, maxNameBytes))
}

// tree decodes what appendTree has encoded, if the request has that part.
func (f *fields) tree(req *object.ReadRequest) {
	if rest := f.Rest(); len(rest) == 0 || rest[0] != partTree {
		return
	}
	f.Byte()
	flags := f.Byte()
	role := object.TreeRole(flags & treeRole)
	req.Tree = object.TreeRequest{
		Role: role, Keeps: flags&treeKeeps != 0, IsLoaded: flags&treeLoaded != 0, LeftLacked: flags&treeLeftLacked != 0,
		IsStarved: flags&treeStarved != 0, Zone: f.str(maxZoneBytes), Left: f.str(maxNameBytes),
	}
	isKnown := role != object.NoTree && role <= object.TreeReport && flags <= treeKnownBits
	lacksPin := !role.Asks() && req.Pin == nil
	if !isKnown || lacksPin {
		f.Fail()
	}
}

// appendReferral encodes a referral, which names another node from which the client should read the bytes. It appends
// nothing if r is zero. The caller must append the head of the result next.
func appendReferral(dst []byte, r object.Referral) []byte {
	if r.Node == "" {
		return dst
	}
	return appendInt(appendBytes(append(dst, byte(failedReferred)), r.Node), r.End)
}

// referral decodes what appendReferral has encoded.
func (f *fields) referral() (r object.Referral) {
	if rest := f.Rest(); len(rest) == 0 || failure(rest[0]) != failedReferred {
		return r
	}
	f.Byte()
	if r.Node, r.End = f.str(maxNameBytes), f.size(); r.Node == "" {
		f.Fail()
	}
	return r
}

// appendIndex encodes the purge index of a cached S3 error, and appends nothing if err has no purge index. The caller
// must then append the error's delete marker, if there is one, and finally the error itself.
func appendIndex(dst []byte, err error) []byte {
	if origin, ok := errors.AsType[*object.OriginError](err); ok && origin.PurgeIndex != nil && origin.Remembered > 0 {
		return origin.PurgeIndex.Append(append(dst, byte(failedIndexed)))
	}
	return dst
}

// indexed decodes a purge index that appendIndex has encoded, and the error after it.
func (f *fields) indexed() error {
	index := f.purgeIndex()
	if !f.continuesWith(failedMarked) && !f.continuesWith(failedBefore) {
		f.Fail()
		return errFrame
	}
	err := f.failure()
	if origin, ok := errors.AsType[*object.OriginError](err); ok {
		origin.PurgeIndex = &index
	}
	return err
}
