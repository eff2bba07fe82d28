package config

import "rookery/internal/object"

// setPrefix sets the default of path_prefix. The bucket for every name has none.
func (b *Bucket) setPrefix(*section) {
	b.PathPrefix = "/" + b.Name
	if b.Name == object.Every {
		b.PathPrefix = ""
	}
}

// checkS3 checks the section s3, in which the bucket for every name names none.
func (b *Bucket) checkS3(s *section) {
	switch {
	case !b.isOfS3():
		return
	case b.Name != object.Every && b.S3.Bucket == object.Every:
		s.fail("bucket", "stands for every bucket, so the name of this one must be \"*\" too")
	case b.Name != object.Every:
		b.S3.check(s)
		return
	case s.has("bucket") && b.S3.Bucket != object.Every:
		s.fail("bucket", "name: \"*\" shows every bucket under its own name: leave this key out")
	case s.has("replicas"):
		s.fail("replicas", "the bucket \"*\" cannot have any: give buckets with replicas entries of their own")
	case b.S3.Anonymous:
		s.fail("anonymous", "S3 lists its buckets only for credentials, which the bucket \"*\" needs")
	}
	b.S3.Location.check(s)
	b.S3.Bucket = object.Every
}

// checkEvery refuses what the bucket for every name cannot have.
func (b *Bucket) checkEvery(s *section) {
	if b.Name != object.Every {
		return
	}
	for _, key := range []string{"path_prefix", "name_in_path"} {
		if s.has(key) {
			s.fail(key, "the bucket \"*\" is selected by the names of S3's buckets: leave this key out")
		}
	}
	if b.OPA != nil && b.OPA.FullPath {
		s.fail("authorization", "opa_path: request needs a path_prefix, which the bucket \"*\" does not have: say key")
	}
}
