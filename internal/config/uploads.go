package config

import "math"

// Uploads bound the uploads of clients to this node, or to one bucket on it.
type Uploads struct {
	MaxBytes      int64 // of one body; 0: no limit but S3's
	MaxConcurrent int   // parts included; 0: no limit
}

// mostUploads is the default of server.uploads.max_concurrent. An upload takes up to 100 KiB, which are not part of
// cache.memory.
const mostUploads = 500

// keys declares the section. whose says which uploads count, and most is the default of max_concurrent.
func (u *Uploads) keys(whose string, most int) keys {
	return keys{
		key("max_size", size(&u.MaxBytes, 0, 1, math.MaxInt64).as("", "S3's"), "1GiB",
			"Largest object or part uploaded "+whose+". Larger ones get 413"),
		key("max_concurrent", integer(&u.MaxConcurrent, most, mostConnections), "100",
			"Uploads "+whose+" at once, parts included. Further ones get 503 `SlowDown`"),
	}
}
