package s3client

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// trailerPolicy says whether a store gets the trailing checksums of clients. With the zero value it does.
type trailerPolicy struct {
	never bool
	// avoid removes them if the store is reached over plain HTTP. boto3 sends such a store no trailers, so its
	// operator may never have noticed that it takes their framing for content.
	avoid bool
}

// trailerUse is what becomes of the trailer of one write.
type trailerUse int

const (
	sendTrailer  trailerUse = iota // the write goes as the client has sent it, with or without one
	omitTrailer                    // S3 gets neither a trailer nor an announcement of checksums
	sendOnDemand                   // as omitTrailer, unless S3 then demands the checksum
)

// apply decides on a write's trailer. If S3 may not get it, the returned write has a body that ends with an error if
// the checksum is wrong, so that upload withholds the last bytes.
func (p trailerPolicy) apply(w *object.Write, to *direct) (*object.Write, trailerUse, error) {
	use := p.useFor(w, to)
	if use == sendTrailer || w.Trailer == "" {
		return w, use, nil
	}
	if !s3api.CanCompute(w.Trailer) {
		return nil, use, errTrailer
	}
	checked := *w
	sums := s3api.NewChecksums(&object.Write{Trailer: w.Trailer, TrailerValue: w.TrailerValue})
	checked.Body = verified{io.TeeReader(cmp.Or[io.Reader](w.Body, http.NoBody), sums), sums}
	return &checked, use, nil
}

// useFor removes the algorithm from CreateMultipartUpload only for a store that never gets trailers, because that store
// might insist on the checksums of the parts. Otherwise the parts may bring their checksums in headers, and MinIO
// refuses the checksum of a whole object if the upload has no algorithm.
func (p trailerPolicy) useFor(w *object.Write, to *direct) trailerUse {
	if w.Signed != nil {
		return sendTrailer
	}
	query, _ := url.ParseQuery(w.Query)
	avoids := p.avoid && w.Trailer != "" && to.at.Load().request.URL.Scheme == "http"
	switch {
	case p.never && (w.Trailer != "" || query.Has("uploads")):
		return omitTrailer
	case avoids && !query.Has("uploadId"):
		return omitTrailer
	case avoids && !to.demandsChecksums.Load():
		return sendOnDemand
	}
	return sendTrailer
}

// announcesChecksum lists the header fields that make a store expect a checksum.
var announcesChecksum = []string{"X-Amz-Sdk-Checksum-Algorithm", "X-Amz-Checksum-Algorithm", "X-Amz-Checksum-Type"}

// withoutChecksums returns a write without its trailer, and without the fields that announce checksums.
func withoutChecksums(w *object.Write) *object.Write {
	plain := *w
	plain.Trailer, plain.TrailerValue = "", nil
	plain.Header = slices.DeleteFunc(slices.Clone(w.Header), func(f object.Field) bool {
		return slices.Contains(announcesChecksum, http.CanonicalHeaderKey(f.Name))
	})
	return &plain
}

// demandsChecksum reports whether a response refuses a part because it lacks the checksum that its upload has
// announced. No store has an error code for that. The response's body stays readable.
func demandsChecksum(res *http.Response) bool {
	const longestRefusal = 8 << 10
	if res.StatusCode != http.StatusBadRequest {
		return false
	}
	var read bytes.Buffer
	var refusal struct{ Code, Message string }
	err := xml.NewDecoder(io.TeeReader(io.LimitReader(res.Body, longestRefusal), &read)).Decode(&refusal)
	res.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&read, res.Body), res.Body}
	isInvalid := refusal.Code == "InvalidArgument" || refusal.Code == "InvalidRequest"
	return err == nil && isInvalid && strings.Contains(strings.ToLower(refusal.Message), "checksum")
}

// verified is a body that returns the error of a wrong checksum in place of io.EOF.
type verified struct {
	body io.Reader // writes its bytes to sums
	sums *s3api.Checksums
}

func (v verified) Read(p []byte) (int, error) {
	n, err := v.body.Read(p)
	if err == io.EOF { //nolint:errorlint // an error that wraps io.EOF is a failure, not the end
		err = cmp.Or(v.sums.Verify(), io.EOF)
	}
	return n, err
}
