package object

// Tiers says where a bucket's objects may be cached. The zero value allows all tiers.
type Tiers struct{ NoMemory, NoDisk, NoRedis bool }
