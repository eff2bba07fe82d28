package node

import (
	"rookery/internal/object"
	"rookery/internal/purge"
)

// rules gives the packages below node the decisions of validity. It implements tiers.Node.
type rules struct{ v *validity }

func (r rules) PurgeIndex() object.PurgeIndex { return r.v.purgeIndex() }

func (r rules) PurgeMark(key object.Key, info *object.Info) object.PurgeIndex {
	return r.v.purgeMark(key, info)
}

func (r rules) CheckPurges(key object.Key, info *object.Info, purgeIndex object.PurgeIndex) purge.Validity {
	return r.v.checkPurgesFrom(key, info, purgeIndex)
}

func (r rules) IsTrusted(key object.Key, info *object.Info) bool { return r.v.isTrusted(key, info) }

func (r rules) Lifetime(key object.Key, info *object.Info) object.Lifetime {
	return r.v.lifetime(key, info)
}

func (r rules) HasTier(key object.Key) bool { return r.v.bucket(key).Tier != nil }
