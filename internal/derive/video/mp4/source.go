package mp4

import (
	"cmp"
	"errors"
	"math"
)

// source is a track that was chosen, before its samples are listed.
type source struct {
	format *Format
	tables *tables
	edit   edit
}

// chooseSource returns the first supported track with a handler. If there are
// only others, it fails: a film must not lose its sound without a word.
func chooseSource(traks []*trak, handler string, movieScale uint32) (*source, error) {
	var first error
	for _, t := range traks {
		if t.handler != handler {
			continue
		}
		s, err := newSource(t, movieScale)
		if s != nil {
			return s, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// newSource returns nil and no error for an empty track and for cover art.
func newSource(t *trak, movieScale uint32) (*source, error) {
	tables, err := parseTables(t)
	if err != nil || tables.count == 0 {
		return nil, err
	}
	format, err := t.format(tables.description)
	if errors.Is(err, ErrCodec) && t.handler == videoHandler && tables.count == 1 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	edit, err := parseEdit(t, movieScale)
	if err != nil {
		return nil, err
	}
	return &source{format, tables, edit}, nil
}

func (s *source) count() int64 {
	if s == nil {
		return 0
	}
	return int64(s.tables.count)
}

// selection is the samples that an edit needs.
type selection struct {
	first, end int
	leading    int   // samples right after first that are hidden, and may refer to samples before it
	advance    int64 // makes decode times earlier, so that none is after its presentation time
}

// selectSamples finds the samples from the last key frame that is lead or
// more before the edit, to the last sample that the edit shows.
func (s *source) selectSamples(fileSize, lead int64) (selection, error) {
	sel := selection{first: -1}
	var keyTime, latest, longestDelay int64
	err := s.tables.each(fileSize, func(i int, sample Sample) {
		switch {
		case sample.Key && (sel.first < 0 || sample.Present <= s.edit.start-lead):
			sel.first, sel.leading, keyTime = i, 0, sample.Present
		case i == sel.first+sel.leading+1 && sample.Present < min(keyTime, s.edit.start) && !sample.Key:
			sel.leading++
		}
		if sample.Present < s.edit.end {
			sel.end = i + 1
		}
		sel.advance = max(sel.advance, sample.Decode-sample.Present)
		longestDelay = max(longestDelay, sample.Present-sample.Decode)
		latest = max(latest, sample.Decode+int64(sample.Duration), sample.Present)
	})
	switch limit := maxTicks(s.format.Timescale); {
	case err != nil:
		return sel, err
	case max(latest, s.edit.delay, sel.advance) > limit:
		return sel, errTooLong()
	case sel.advance+longestDelay > math.MaxInt32:
		return sel, refuse(ErrMalformed, "presentation times are too far from decode times")
	case sel.first < 0:
		return sel, refuse(ErrMalformed, "the video has no key frame")
	case sel.end <= sel.first+sel.leading || s.edit.start > latest:
		return sel, refuse(ErrEdits, "an edit shows no sample of its track")
	}
	return sel, nil
}

// track lists the samples that the edit needs, on the movie's timeline.
func (s *source) track(fileSize, lead int64) (*Track, error) {
	sel, err := s.selectSamples(fileSize, lead)
	if err != nil {
		return nil, err
	}
	t := &Track{Format: *s.format, start: math.MaxInt64, end: math.MinInt64}
	t.blocks = make([]block, 0, (sel.end-sel.first)/blockSamples+1)
	p, move := packer{track: t}, s.edit.delay-s.edit.start
	var key Sample
	err = s.tables.each(fileSize, func(i int, sample Sample) {
		if i == sel.first {
			key = sample
		}
		if i < sel.first+sel.leading || i >= sel.end {
			return
		}
		if i == sel.first+sel.leading { // the key frame takes the decode time of its last leading frame
			key.Decode, key.Duration = sample.Decode, sample.Duration
			sample = key
		}
		if i == sel.end-1 {
			sample.Duration = max(sample.Duration, 1)
		}
		sample.Decode += move - sel.advance
		sample.Present += move
		p.add(sample)
	})
	p.flush()
	return t, err
}
