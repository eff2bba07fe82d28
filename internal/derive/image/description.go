package image

import (
	"fmt"
	"strings"

	"rookery/internal/derive/image/spec"
	"rookery/internal/derive/image/watermark"
	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

// Kind begins the descriptions of images.
const Kind = "image"

// strictPrefix precedes the description for a client that may not read the source. That variant is an error for
// every source but an image that can be read. Releases up to 0.9.0, which let other sources pass, have stored no result
// under it.
const strictPrefix = Kind + ":readable;"

// Limits bound a source. All are above 0.
type Limits struct {
	Bytes        int64
	Pixels       int64 // of all frames together
	Side, Frames int
}

// description is everything that the maker needs besides the source. Its text is
//
//	image:ENGINE/VERSION;BYTES,PIXELS,SIDE,FRAMES,VARIANTS;SPEC;MARKS
//
// where MARKS is empty, or the text of watermark.Resolved.
type description struct {
	engine worker.Engine
	limits Limits
	// maxVariants limits the source's variants that have such a limit; 0 for one that is not counted.
	maxVariants int
	spec        spec.Spec
	marks       []watermark.Mark
	still       string // Picture.ID, which is not in the text
}

const limitsFormat = "%d,%d,%d,%d,%d"

// beforeMarks returns the text up to MARKS.
func (d *description) beforeMarks() string {
	l := &d.limits
	return fmt.Sprintf("%s:%s/%s;"+limitsFormat+";%s;",
		Kind, d.engine.Name, d.engine.Version, l.Bytes, l.Pixels, l.Side, l.Frames, d.maxVariants, d.spec)
}

// isOfThisRelease reports whether this node plans jobs as the engine expects. A library's version may follow the
// engine's own, after a dash; the pool compares that with the worker's.
func isOfThisRelease(e worker.Engine) bool {
	own, _, _ := strings.Cut(e.Version, "-")
	return own != "" && own == spec.Engine(e.Name).Version()
}

// parseDescription returns object.ErrCannotDerive for a text that this release has not written.
func parseDescription(text string) (*description, error) {
	parts := strings.SplitN(text, ";", 4)
	if len(parts) != 4 {
		return nil, object.ErrCannotDerive
	}
	d := new(description)
	d.engine.Name, d.engine.Version, _ = strings.Cut(strings.TrimPrefix(parts[0], Kind+":"), "/")
	l := &d.limits
	_, err := fmt.Sscanf(parts[1], limitsFormat, &l.Bytes, &l.Pixels, &l.Side, &l.Frames, &d.maxVariants)
	if err == nil {
		d.spec, err = spec.ParseCanonical(parts[2])
	}
	if err == nil && parts[3] != "" {
		d.marks, err = watermark.Parse(parts[3])
	}
	if err != nil || !isOfThisRelease(d.engine) || d.beforeMarks()+parts[3] != text {
		return nil, object.ErrCannotDerive
	}
	return d, nil
}
