package s3client

import (
	"cmp"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// trailerPolicy says whether a store gets the trailing checksums of clients. With the zero value it does.
type trailerPolicy struct {
	never bool
	// avoid removes them from whole objects if the store is reached over plain HTTP. boto3 sends such a store no
	// trailers, so its operator may never have noticed that it takes their framing for content.
	avoid bool
	// support is what such a store has shown about the trailers of parts, such as trailersEchoed.
	support *atomic.Int32
}

// trailerUse is what becomes of the trailer of one write.
type trailerUse int

const (
	sendTrailer trailerUse = iota // the write goes as the client has sent it, with or without one
	omitTrailer                   // S3 gets neither a trailer nor an announcement of checksums
	tryTrailer                    // the write is a trialPart
)

// sendFunc sends a write to the store as it is.
type sendFunc func(*object.Write) (*object.Written, error)

// write sends w in the form that the store supports. Unless S3 is trusted with the trailer, the node verifies the
// checksum: the body ends with an error if it is wrong, so that S3 never gets the last bytes.
func (p trailerPolicy) write(w *object.Write, to *direct, send sendFunc) (*object.Written, error) {
	use := p.useFor(w, to)
	if use == sendTrailer {
		return send(w)
	}
	sent := *w
	if w.Trailer != "" {
		if !s3api.CanCompute(w.Trailer) {
			return nil, errTrailer
		}
		sums := s3api.NewChecksums(&object.Write{Trailer: w.Trailer, TrailerValue: w.TrailerValue})
		sent.Body = verified{io.TeeReader(cmp.Or[io.Reader](w.Body, http.NoBody), sums), sums}
	}
	if use == tryTrailer {
		return p.writePart(sent, send)
	}
	return send(withoutTrailer(sent))
}

func withoutTrailer(w object.Write) *object.Write {
	w.Trailer, w.TrailerValue = "", nil
	w.Header = slices.DeleteFunc(slices.Clone(w.Header), announcesChecksum)
	return &w
}

// useFor removes the algorithm from CreateMultipartUpload only for a store that is set to get no trailers. Without it
// MinIO refuses the checksum of the whole object.
func (p trailerPolicy) useFor(w *object.Write, to *direct) trailerUse {
	if w.Signed != nil {
		return sendTrailer
	}
	query, _ := url.ParseQuery(w.Query)
	avoids := p.avoid && w.Trailer != "" && to.at.Load().request.URL.Scheme == "http"
	switch {
	case p.never && (w.Trailer != "" || query.Has("uploads")):
		return omitTrailer
	case avoids && w.Method == http.MethodPut && query.Has("uploadId") && w.Source == nil:
		return tryTrailer
	case avoids:
		return omitTrailer
	}
	return sendTrailer
}

// announcesChecksum reports whether a header field makes a store expect a checksum.
func announcesChecksum(f object.Field) bool {
	switch http.CanonicalHeaderKey(f.Name) {
	case "X-Amz-Sdk-Checksum-Algorithm", "X-Amz-Checksum-Algorithm", "X-Amz-Checksum-Type":
		return true
	}
	return false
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
