package object

// CORSQuery asks S3 whether a web page may use a bucket. Equal queries have the same response for all objects,
// because S3 has these rules for whole buckets.
type CORSQuery struct {
	Origin  string // of the page
	Method  string // of the page's request
	Headers string // names that the page wants to send, in lower case; "" for none
}
