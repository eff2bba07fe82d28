package mirror_test

import (
	"testing"

	"rookery/internal/object"
)

func TestAMirrorUsesNothingOfTheHubThatAReloadHasConfigured(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.cache.originID = 2
		_, err := s.try(object.ReadRequest{Key: key(file(s.commit(model), "model.bin"))})
		expectError(t, err, object.ErrUnknownBucket)
	})
}
