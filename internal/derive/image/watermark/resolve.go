package watermark

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"rookery/internal/serve"
)

// Resolved are the marks for one request.
type Resolved struct {
	// Text has the marks with their texts and their images' versions, for a variant's description. Parse reads it.
	Text string
	// IsPrivate says that a mark has a client's data or a time.
	IsPrivate bool
}

// resolved is a rule's last result. Most rules give the same one for every request.
type resolved struct {
	marks []Mark
	text  string
}

var errNoRule = errors.New("no watermark rule matches the name")

// Resolve returns the marks for an authorised read of a withheld object. An empty text is not drawn. If no mark is
// left, the client is refused, because it would get the original.
func (all *Rules) Resolve(ctx context.Context, x *serve.Exchange) (Resolved, error) {
	r := all.find(x.Op.Name)
	if r == nil {
		return Resolved{}, errNoRule
	}
	var room [4]Mark
	marks := room[:0]
	for i, m := range r.Marks {
		var err error
		if m.Source != "" {
			m.Version, err = all.version(ctx, x, m.Source)
		} else if m.Text = r.templates[i].fill(x); m.Text == "" {
			continue
		}
		if err != nil {
			return Resolved{}, err
		}
		marks = append(marks, m)
	}
	if len(marks) == 0 {
		return Resolved{}, x.Access().DenyOriginal()
	}
	text, err := r.encode(marks)
	return Resolved{Text: text, IsPrivate: r.isPrivate}, err
}

func (r *rule) encode(marks []Mark) (string, error) {
	if last := r.last.Load(); last != nil && slices.Equal(last.marks, marks) {
		return last.text, nil
	}
	text, err := json.Marshal(slices.Clone(marks)) // the clone keeps the caller's array on its stack
	if err != nil {
		return "", fmt.Errorf("describe watermarks: %w", err)
	}
	next := &resolved{text: string(text)}
	if !r.isPrivate {
		next.marks = slices.Clone(marks)
		r.last.Store(next)
	}
	return next.text, nil
}

// Parse reads the Text of Resolved. It returns at least one mark, or an error.
func Parse(text string) ([]Mark, error) {
	var marks []Mark
	if err := json.Unmarshal([]byte(text), &marks); err != nil {
		return nil, fmt.Errorf("read watermarks: %w", err)
	}
	if len(marks) == 0 {
		return nil, errors.New("read watermarks: there are none")
	}
	for _, m := range marks {
		if m.IsImage() == (m.Source == "") {
			return nil, errors.New("read watermarks: a mark needs either a text or a source")
		}
		if err := m.Validate(); err != nil {
			return nil, fmt.Errorf("read watermarks: %w", err)
		}
	}
	return marks, nil
}
