//go:build linux

package speed

import (
	"context"
	"errors"
	"slices"
)

// This file compares two builds of Rookery (-against). Separate runs differ by more than most changes do, so both
// builds take turns in the same rounds.

const (
	// otherBuild is the column of the build that -against names.
	otherBuild = "other build"
	// againstBar replaces the bar of every row: a change may lose 3 %.
	againstBar = 0.97
)

// forOtherBuild returns the setup in which the other build runs.
func (s *setup) forOtherBuild() (*setup, error) {
	own, err := s.inDirectory("other")
	own.binary, own.against = s.against, ""
	return own, err
}

// startOtherBuild works like startRookery, but for the other build.
func startOtherBuild(ctx context.Context, shared *setup) (*server, error) {
	own, err := shared.forOtherBuild()
	if err != nil {
		return nil, err
	}
	s, err := startRookery(ctx, own)
	if s != nil {
		s.name = otherBuild
	}
	return s, err
}

// pairRows returns rows that compare the first column of each row with that of the same row of the other build.
func pairRows(rows, others []row) []row {
	paired := slices.Clone(rows)
	for i := range paired {
		paired[i].contenders = func(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
			own, err := rows[i].contenders(ctx, servers, clients)
			other, otherErr := others[i].contenders(ctx, servers, clients)
			if err = errors.Join(err, otherErr); err != nil {
				return slices.Concat(own, other), err
			}
			closeAll(slices.Concat(own[1:], other[1:]))
			other[0].name = otherBuild
			return []*contender{own[0], other[0]}, nil
		}
	}
	return paired
}
