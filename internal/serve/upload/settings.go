package upload

import (
	"bytes"
	"context"
	"encoding/xml"
	"slices"

	"rookery/internal/auth"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// This file has the settings that applications read in order to write: an object's ACL before they copy it, its locks,
// and the bucket's versioning. A bucket with writes passes them on for its writers, without Passthrough.

// rootsOfSettings are the first elements of their documents. Stores differ in those of the locks.
var rootsOfSettings = map[string][]string{
	"acl": {"AccessControlPolicy"}, "versioning": {"VersioningConfiguration"},
	"retention": {"Retention", "ObjectLockRetention"}, "legal-hold": {"LegalHold", "ObjectLockLegalHold"},
}

// isSettingOfWriter reports whether a request reads one of these settings, and its client may write. Other clients get
// the response to any unsupported sub-resource, which tools take as "go on without it". So it records no refusal.
func isSettingOfWriter(ctx context.Context, x *serve.Exchange) bool {
	if !x.Bucket.Writes || !x.Op.ForWriters || x.Op.Err != nil {
		return false
	}
	if x.Bucket.Passthrough == serve.PassAll && hasRight(ctx, x, ReadRight(&x.Op)) { // that right suffices there
		return false
	}
	return hasRight(ctx, x, s3api.Right{Action: auth.Write, Name: x.Op.Name})
}

// serveSetting sends an object's setting to a client that may read and write the name, and the versioning to a client
// that may write to the bucket.
func (s *Sender) serveSetting(ctx context.Context, x *serve.Exchange) error {
	var roots []string
	for p := range s3api.Parameters(x.Op.Query) {
		roots = append(roots, rootsOfSettings[p.Name]...)
	}
	if x.Op.Name == "" {
		x.Op.Right = s3api.Right{Action: auth.Write}
	} else {
		x.Op.Also = []s3api.Action{auth.Write}
	}
	x.CORS.AddFields(ctx, x, false)
	x.LiftTimeLimit()
	if err := authorize(ctx, x, nil); err != nil {
		return err
	}
	x.ForcePrivate() // in a public bucket too, other clients do not get it
	if err := s.passOn(ctx, x); err != nil {
		return err
	}
	// A store that does not know the sub-resource sends the object, or a list that the client may have no right to.
	text, err := x.Objects().TakeBody()
	if err == nil && text != "" && !slices.Contains(roots, rootOf(text)) {
		return s3api.ErrNotImplemented
	}
	return err
}

// rootOf returns the name of a document's first element; "" if it has none.
func rootOf(document string) string {
	decoder := xml.NewDecoder(bytes.NewReader(onlyMarkup(document)))
	for {
		token, err := decoder.RawToken()
		if err != nil {
			return ""
		}
		if start, ok := token.(xml.StartElement); ok {
			return start.Name.Local
		}
	}
}
