package serve

import (
	"context"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Some stores drop a final slash, and take "a.bak/" for the file "a.bak". The rules cannot be asked to allow both
// names, because a client with the right to "team/" has none to "team". But the object of a real folder is empty. So if
// the rules refuse the name without its slash, a request is refused unless no bytes are stored under that name.

// fileAsFolder is the reason in the audit log and in the metrics.
const fileAsFolder = "file_as_folder"

// asFile returns the name that a store reads if it drops a final slash. ok is false if the name has none, or if the
// store keeps it.
func (r *Route) asFile(name string) (file string, ok bool) {
	if r.LiteralNames || r.WebServer || !strings.HasSuffix(name, "/") && !strings.HasSuffix(name, `\`) {
		return "", false
	}
	file = ShortestName(name)
	return file, file != ""
}

// refusedFile returns the file that a store may take an allowed name for, if the rules refuse the action on it.
func (a *Access) refusedFile(ctx context.Context, b *Bucket, right s3api.Right) (file string, isRefused bool) {
	file, ok := b.asFile(right.Name)
	if !ok || a.client().Bearer() { // a signed URL is valid only for the name that its signer has chosen
		return "", false
	}
	request := a.request.ForGuard(b, s3api.Right{Action: right.Action, Name: file})
	if right.Action == a.op.Right.Action { // and not the read of a copy's source
		request.Operation = a.op
	}
	_, err := a.mayRead(ctx, readCheck{
		bucket: b, request: &request, skipsGuard: b.S3Access != nil, client: a.client(), originals: originalsIgnored,
	})
	return file, err != nil
}

// checkReadOfFile returns an error if the object that a read has found may be a file that the client must not read.
func (a *Access) checkReadOfFile(ctx context.Context, found *object.Info) error {
	if found.Size == 0 {
		return nil
	}
	if _, isRefused := a.refusedFile(ctx, a.bucket(), s3api.Right{Action: auth.Read, Name: a.op.Name}); isRefused {
		return a.Deny(&auth.Denied{Reason: fileAsFolder, Who: a.client()})
	}
	return nil
}

// checkFilesOfWrite returns an error if a write may copy or change a file that the rules refuse. It leaves out the
// writes that S3 verifies, because the node looks nothing up for their clients.
func checkFilesOfWrite(ctx context.Context, x *Exchange, w *object.Write) error {
	action, names := x.Op.Right.Action, w.Changes
	if w.Signed != nil || !action.Changes() {
		return nil
	}
	if x.Op.Name != "" {
		names = []string{x.Op.Name}
	}
	for _, name := range names {
		if err := checkFile(ctx, x, x.Bucket, s3api.Right{Action: action, Name: name}); err != nil {
			return err
		}
	}
	if w.Source == nil {
		return nil
	}
	from := x.facts.policy.routes.named(w.Source.Bucket)
	return checkFile(ctx, x, from, s3api.Right{Action: auth.Read, Name: w.Source.Name})
}

// checkFile returns an error if S3 has bytes in a file that the rules refuse, and may take the right's name for it.
func checkFile(ctx context.Context, x *Exchange, b *Bucket, right s3api.Right) error {
	file, isRefused := x.access.refusedFile(ctx, b, right)
	if !isRefused {
		return nil
	}
	read := &object.ReadRequest{Key: object.Key{Bucket: b.Bucket, Name: file}, HeadOnly: true}
	read.CacheControl = &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	switch info, err := x.unchecked.LookUp(ctx, read); {
	case isAbsence(err):
	case err != nil:
		return err
	case info.Size > 0:
		denied := &auth.Denied{Reason: fileAsFolder, Who: x.access.client()}
		return x.access.deny(denied, entryOf(b, &s3api.Operation{Right: right}))
	}
	return nil
}
