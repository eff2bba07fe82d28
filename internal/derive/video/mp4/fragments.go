package mp4

// ParseFragments reads a fragmented MP4 with one track, as ffmpeg writes it. The samples'
// offsets point into data, and their times are those of the fragments.
func ParseFragments(data []byte) (*Format, []Sample, error) {
	r := fragmentReader{size: int64(len(data))}
	for offset := int64(0); offset < r.size; {
		kind, header, size, ok := boxHeader(data[offset:], r.size-offset)
		if !ok {
			return nil, nil, refuse(ErrMalformed, "box %+q is cut short", kind)
		}
		var err error
		switch top := (boxes{{kind, data[offset+header : offset+size]}}); kind {
		case "moov":
			err = r.readMoov(top)
		case "moof":
			err = r.readMoof(top, offset)
		}
		if err != nil {
			return nil, nil, err
		}
		offset += size
	}
	if r.format == nil {
		return nil, nil, refuse(ErrMalformed, "the fragments have no init segment")
	}
	return r.format, r.samples, nil
}

// sampleDefaults are the values of samples that have none of their own.
type sampleDefaults struct{ duration, size, flags uint32 }

type fragmentReader struct {
	size     int64
	format   *Format
	defaults sampleDefaults
	samples  []Sample

	offset, decode int64 // of the next sample
}

func (r *fragmentReader) readMoov(top boxes) error {
	moov, err := top.open("moov")
	if err != nil {
		return err
	}
	traks, err := parseTraks(moov)
	if err != nil {
		return err
	}
	mvex, err := moov.open("mvex")
	if err != nil || len(traks) != 1 || r.format != nil {
		return refuse(ErrMalformed, "the fragments do not have exactly one track")
	}
	trex := fields{rest: mvex.get("trex")}
	trex.take(12)
	r.defaults = sampleDefaults{trex.u32(), trex.u32(), trex.u32()}
	r.format, err = traks[0].format(1)
	return err
}

// optional reads a field that is there if flags has flag.
func (f *fields) optional(flags, flag, otherwise uint32) uint32 {
	if flags&flag == 0 {
		return otherwise
	}
	return f.u32()
}

// readMoof reads the fragment that begins at base.
func (r *fragmentReader) readMoof(top boxes, base int64) error {
	traf, err := top.open("moof", "traf")
	if err != nil {
		return err
	}
	tfhd, d := fields{rest: traf.get("tfhd")}, r.defaults
	flags := tfhd.u32()
	tfhd.take(4)
	if flags&tfhdBaseOffset != 0 {
		base = int64(tfhd.uint(8))
	}
	tfhd.optional(flags, tfhdDescription, 0)
	d.duration = tfhd.optional(flags, tfhdDuration, d.duration)
	d.size = tfhd.optional(flags, tfhdSize, d.size)
	d.flags = tfhd.optional(flags, tfhdFlags, d.flags)
	if tfhd.short {
		return refuse(ErrMalformed, "a fragment lacks its header")
	}
	if tfdt := (fields{rest: traf.get("tfdt")}); tfdt.rest != nil {
		width, _ := tfdt.timeWidth()
		r.decode = int64(tfdt.uint(width))
	}
	r.offset = base
	for _, b := range traf {
		if b.kind == "trun" && err == nil {
			err = r.readRun(fields{rest: b.body}, base, d)
		}
	}
	return err
}

func (r *fragmentReader) readRun(trun fields, base int64, d sampleDefaults) error {
	flags, count := trun.u32(), trun.u32()
	if int64(len(r.samples))+int64(count) > 2*maxSegmentSamples {
		return refuse(ErrTooLarge, "the fragments have more than %d samples", 2*maxSegmentSamples)
	}
	if flags&trunOffset != 0 {
		r.offset = base + int64(int32(trun.u32()))
	}
	sampleFlags := trun.optional(flags, trunFirstFlags, d.flags)
	for range count {
		s := Sample{Offset: r.offset, Decode: r.decode}
		s.Duration = trun.optional(flags, trunDuration, d.duration)
		s.Size = trun.optional(flags, trunSize, d.size)
		s.Key = trun.optional(flags, trunFlags, sampleFlags)&sampleNotKey == 0
		s.Present = s.Decode + int64(int32(trun.optional(flags, trunDelay, 0)))
		if trun.short || s.Offset < 0 || s.Offset > r.size-int64(s.Size) {
			return refuse(ErrMalformed, "a fragment is cut short")
		}
		r.samples = append(r.samples, s)
		r.offset, r.decode, sampleFlags = r.offset+int64(s.Size), r.decode+int64(s.Duration), d.flags
	}
	return nil
}
