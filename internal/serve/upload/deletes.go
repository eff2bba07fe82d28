package upload

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

const (
	// nameCopies is how often a name is in memory: in the list, for S3, and in the records of write and purge.
	nameCopies = 4
	// S3's result repeats each name with a version or an error. These estimate what that adds.
	resultPerByte, maxResultBytes = 8, 256 << 10
)

// ReadDeletes reads the body of DeleteObjects, and sets the write's Changes.
func ReadDeletes(ctx context.Context, x *serve.Exchange, w *object.Write) error {
	if w.Length == 0 || w.Length > s3api.MaxDeletesBytes {
		return s3api.ErrMalformedXML
	}
	size, read := min(w.Length, s3api.MaxDeletesMemory), readOwnDeletes
	if w.Signed != nil {
		size, read = size+w.Length, readSignedDeletes
	}
	if err := x.Limits().Hold(ctx, nameCopies*size+min(resultPerByte*w.Length, maxResultBytes)); err != nil {
		return err
	}
	x.Limits().Keep(min(w.Length, s3api.MaxDeletesMemory)) // the audit log gets the names after the response
	list, err := read(w)
	if err != nil {
		return fmt.Errorf("%w: %w", object.ErrUpload, err)
	}
	for _, o := range list.Objects {
		if x.Access().RefusesObject(o.Key) {
			return s3api.ErrInvalidURI
		}
		if object.HasParent(o.VersionID) {
			return s3api.InvalidArgument("Invalid version id specified", "VersionId", o.VersionID)
		}
		w.Changes = append(w.Changes, o.Key)
	}
	return nil
}

// readOwnDeletes replaces the body by the list in it. S3 gets another text, so the node verifies the checksums.
func readOwnDeletes(w *object.Write) (list *object.Deletes, err error) {
	sums := s3api.NewChecksums(w)
	if list, err = s3api.ReadDeletes(io.TeeReader(w.Body, sums)); err != nil {
		return nil, err
	}
	w.Body, w.Deletes = nil, list
	return list, sums.Verify()
}

// readSignedDeletes keeps a copy of the body for S3, which verifies its signature.
func readSignedDeletes(w *object.Write) (*object.Deletes, error) {
	kept := bytes.NewBuffer(make([]byte, 0, w.Length))
	list, err := s3api.ReadDeletes(io.TeeReader(w.Body, kept))
	w.Body = kept
	return list, err
}

// authorizeDeletes calls the guard for each name of DeleteObjects. Unlike S3, it refuses the whole request if the
// client may not delete one of them.
func authorizeDeletes(ctx context.Context, x *serve.Exchange, w *object.Write) error {
	for _, o := range w.Deletes.Objects {
		right := s3api.Right{Action: s3api.Delete, Name: o.Key}
		if err := x.Access().AuthorizeAlso(ctx, right, o.VersionID); err != nil {
			return err
		}
	}
	if x.Event.Audited != nil {
		x.Event.Audited.Names = w.Changes
	}
	return nil
}
