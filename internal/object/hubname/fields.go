package hubname

import (
	"strconv"

	"rookery/internal/object"
)

// These fields are in the infos of a mirror's objects. Clients do not get them.
const (
	// CommitField has the commit of a Ref.
	CommitField = "X-Repo-Commit"
	// NextField has the Name.Query of a Tree's next page.
	NextField = "X-Hub-Next"

	statusField  = "X-Hub-Status"
	codeField    = "X-Error-Code"
	messageField = "X-Error-Message"
	movedField   = "X-Hub-Moved-To"
)

// The Hub's error codes on which clients act.
const (
	EntryNotFound    = "EntryNotFound"
	RepoNotFound     = "RepoNotFound"
	RevisionNotFound = "RevisionNotFound"
)

// Refusal is a definite response of the Hub without the requested content. The mirror stores it as an empty object, so
// that all nodes share it and it survives a restart. The negative cache does neither.
type Refusal struct {
	Status        int
	Code, Message string // "" if the Hub has sent none
	// MovedTo is the repository's present id if it was renamed, or if the request spells it in another case.
	MovedTo string
}

// Error implements error.
func (r *Refusal) Error() string {
	if r.MovedTo != "" {
		return "the repository has moved to " + r.MovedTo
	}
	return join(join("the Hub answers "+strconv.Itoa(r.Status), " ", r.Code), ": ", r.Message)
}

// Fields returns the fields of the object that stands for the refusal.
func (r *Refusal) Fields() []object.Field {
	return []object.Field{
		{Name: statusField, Value: strconv.Itoa(r.Status)},
		{Name: codeField, Value: r.Code},
		{Name: messageField, Value: r.Message},
		{Name: movedField, Value: r.MovedTo},
	}
}

// RefusalOf returns the refusal that an object stands for; nil for other objects, and for a nil info.
func RefusalOf(info *object.Info) *Refusal {
	if info == nil || info.Size > 0 {
		return nil
	}
	status, err := strconv.Atoi(info.Get(statusField))
	if err != nil {
		return nil
	}
	return &Refusal{status, info.Get(codeField), info.Get(messageField), info.Get(movedField)}
}
