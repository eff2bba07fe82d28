package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// otherEntries is what a purge of one bucket means for the other entries of the configuration that show its objects.
type otherEntries struct {
	orders []purge.Order // at most one for each entry
	purged []string      // of the same store
	// The sender's token does not cover these entries, which are of the same store and at another endpoint.
	leftOut, elsewhere []string
}

// otherEntries extends an order whose scopes are in one bucket. An entry at another endpoint usually shows another
// store's bucket of the same name. But a store can have several endpoints, so that entry revalidates its objects.
func (s *Settings) otherEntries(ctx context.Context, o *purge.Order) (e otherEntries) {
	own, ok := s.views.Of(o.Scopes[0].Bucket)
	if !ok {
		return e
	}
	sees := sight(ctx)
	for _, other := range s.views.Beside(own) {
		scopes := scopesIn(&other, &own, o.Scopes)
		if len(scopes) == 0 {
			continue
		}
		isServed, sharesStore := !s.views.Hides(other.Name), s.stores.SharesStore(own.Name, other.Name)
		if isForeign(ctx, other.Name) {
			if isServed && sharesStore {
				e.leftOut = append(e.leftOut, other.Name)
			} else if isServed {
				e.elsewhere = append(e.elsewhere, other.Name)
			}
			continue
		}
		e.orders = append(e.orders, orderBeside(o, scopes, sharesStore))
		maySee := sees(own.Name) && sees(other.Name) // the name tells something about both prefixes
		if isServed && sharesStore && maySee {
			e.purged = append(e.purged, other.Name)
		}
	}
	return e
}

// scopesIn translates scopes of the view own into those of another view of the same bucket at S3.
func scopesIn(other, own *object.View, scopes []purge.Scope) (translated []purge.Scope) {
	for _, s := range scopes {
		key, _ := own.Key(s.Name)
		var isShown bool
		switch s.Kind {
		case purge.Object:
			s.Name, isShown = other.ShownAs(key)
		case purge.Tag:
			_, isShown = other.ShownUnder(own.Prefix)
		case purge.Prefix, purge.Bucket:
			s.Kind = purge.Prefix
			if s.Name, isShown = other.ShownUnder(key); s.Name == "" {
				s.Kind = purge.Bucket
			}
		case purge.All:
		}
		s.Bucket = other.Name
		if isShown && s.Check() == nil { // a longer name may be too long for any object
			translated = append(translated, s)
		}
	}
	return translated
}

// orderBeside returns the order for another entry. A repeated request gives it the same id, so it has no further
// effect. The id sorts before those of clients, because a restarted node commits its queued purges in that order.
func orderBeside(o *purge.Order, scopes []purge.Scope, sharesStore bool) purge.Order {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %t %q", o.ID, o.Soft, scopes))
	beside := purge.Order{ID: fmt.Sprintf("!entry-%x", sum[:16]), Scopes: scopes, Soft: o.Soft}
	if !sharesStore {
		beside.ID = fmt.Sprintf("%s%x", purge.RevalidationID, sum[:16])
		// Its event streams must not learn the names of another store's objects.
		beside.Details = slices.Repeat([]purge.Details{{Cause: purge.Quiet}}, len(scopes))
	}
	return beside
}

func (e *otherEntries) warnings() (warnings []string) {
	for _, name := range e.leftOut {
		warnings = append(warnings, fmt.Sprintf("the bucket %q shows these objects too, and was not purged, "+
			"because your token does not cover it", name))
	}
	for _, name := range e.elsewhere {
		warnings = append(warnings, fmt.Sprintf("the bucket %q has the same name at another endpoint, and your token "+
			"does not cover it: if both endpoints lead to one store, purge it too", name))
	}
	return warnings
}
