package object

// Address is the way in which a request that its client has signed for S3 names its bucket.
type Address struct {
	Bucket string // as the node reads it; Every for ListBuckets
	Host   string // the Host header, as the client has spelled it
	// IsVirtual says that Host begins with the bucket. Otherwise the path does.
	IsVirtual bool
	// AnyBucket is as in Signed.
	AnyBucket bool
}

// AddressError says that S3 is not known to find the same bucket in an Address as the node. Clients may see its texts.
type AddressError struct {
	Symptom, Cure string
	// IsRefuted says that S3 has answered about something else than the bucket. Otherwise nothing shows how it reads
	// the address.
	IsRefuted bool
}

func (e *AddressError) Error() string { return e.Symptom + ": " + e.Cure }
