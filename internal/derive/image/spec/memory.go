package spec

import "rookery/internal/derive/image/probe"

// Memory returns an upper estimate of the bytes that a worker needs for the job. inputBytes is the size of all inputs.
func (j Job) Memory(e Engine, l Layout, inputBytes int64) int64 {
	need := 16<<20 + 2*inputBytes + 16*j.Header.Pixels/int64(l.Shrink*l.Shrink) + 32*area(l.Output)
	if j.Header.Progressive {
		need += 15 * j.Header.Pixels
	}
	if e == Go && (l.Format == probe.AVIF || j.Header.Format == probe.AVIF) {
		need += 180 << 20
	}
	return need
}

// MaxBytes returns an upper bound on the size of the encoded result.
func (l Layout) MaxBytes(h probe.Header) int64 {
	frames := int64(1)
	if l.Animated {
		frames = int64(h.Frames)
	}
	return 64<<10 + frames*(1024+5*area(l.Output))
}
