package compress

import (
	"context"
	"fmt"
	"io"
	"time"

	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

// Kind is the kind of the variants, and of the workers' jobs.
const Kind = "compress"

// recipeFormat is the description of a variant. Raise its version when a stored variant would be wrong.
const recipeFormat = Kind + ":v1 %s %d %d"

// maxWait is how long a job may wait for a worker. After that the source is the faster answer.
const maxWait = time.Second

// recipe is all that the owner needs to make a variant.
type recipe struct {
	encoding string
	sizes    sizes
}

func (r recipe) String() string {
	return fmt.Sprintf(recipeFormat, r.encoding, r.sizes.min, r.sizes.max)
}

func parseRecipe(description string) (r recipe, ok bool) {
	_, err := fmt.Sscanf(description, recipeFormat, &r.encoding, &r.sizes.min, &r.sizes.max)
	return r, err == nil && encoders[r.encoding] != nil && r.String() == description
}

// Maker makes the compressed variants.
type Maker struct {
	// Pool's workers must have Process for the jobs of Kind.
	Pool *worker.Pool
}

// Derive compresses the source in a worker. The result is Unchanged if the source may not be
// compressed, or would not get smaller.
func (m Maker) Derive(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error) {
	r, ok := parseRecipe(key.Variant)
	if !ok {
		return nil, fmt.Errorf("%w: %q", object.ErrCannotDerive, key.Variant)
	}
	if !isCompressible(source.Info, r.sizes) {
		return &object.Derived{Unchanged: true}, nil
	}
	size := source.Info.Size
	open := func(ctx context.Context) (io.ReadCloser, error) { return source.Open(ctx, object.Range{}) }
	out, err := m.Pool.Do(ctx, worker.Job{
		Kind: Kind, Params: []byte(r.encoding), Inputs: []worker.Input{{Size: size, Open: open}},
		Memory: memoryFor(size), MaxOutput: size, MaxWait: maxWait, OnQueued: source.OnQueued,
	})
	if err != nil {
		return nil, fmt.Errorf("compress %s: %w", source.Key, err)
	}
	return out.Derived(), nil
}
