package s3api

// Action is what a client must be allowed to do.
type Action uint8

// The actions.
const (
	Read    Action = iota // read one object: its data, metadata, attributes or tags
	List                  // list the names of a bucket that begin with a prefix
	Buckets               // learn whether the bucket exists
	Write                 // create or replace an object, its tags or its other properties
	Delete                // delete an object
)

var actionNames = [...]string{"read", "list", "buckets", "write", "delete"}

// Changes reports whether the action changes the bucket.
func (a Action) Changes() bool { return a == Write || a == Delete }

func (a Action) String() string {
	if int(a) < len(actionNames) {
		return actionNames[a]
	}
	return "unknown"
}

// Right is an action on a name.
type Right struct {
	Action Action
	// Name is an object's name or the prefix of a list. "" is the whole bucket.
	Name string
}
