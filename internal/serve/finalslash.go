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
	return ShortestName(name), true
}

// refusedFile returns the file that a store may take an allowed name for, if the rules refuse the action on it.
func (a *Access) refusedFile(ctx context.Context, action auth.Action, name string) (file string, isRefused bool) {
	b, who := a.bucket(), a.client()
	file, ok := b.asFile(name)
	if !ok || who.Bearer() { // a signed URL is valid only for the name that its signer has chosen
		return "", false
	}
	request := a.request.ForGuard(b, s3api.Right{Action: action, Name: file})
	_, err := a.mayRead(ctx, readCheck{
		bucket: b, request: &request, skipsGuard: b.S3Access != nil, client: who, originals: originalsIgnored,
	})
	return file, err != nil
}

// checkReadOfFile returns an error if the object that a read has found may be a file that the client must not read.
func (a *Access) checkReadOfFile(ctx context.Context, found *object.Info) error {
	if found.Size == 0 {
		return nil
	}
	if _, isRefused := a.refusedFile(ctx, auth.Read, a.op.Name); isRefused {
		return a.Deny(&auth.Denied{Reason: fileAsFolder, Who: a.client()})
	}
	return nil
}

// checkChangeOfFiles returns an error if a write may change a file that the client must not change. It leaves out the
// writes that S3 verifies, because the node looks nothing up for their clients.
func checkChangeOfFiles(ctx context.Context, x *Exchange, w *object.Write) error {
	names, right := w.Changes, x.Op.Right
	if x.Op.Name != "" {
		names = []string{x.Op.Name}
	}
	if w.Signed != nil || !right.Action.Changes() {
		return nil
	}
	for _, right.Name = range names {
		file, isRefused := x.access.refusedFile(ctx, right.Action, right.Name)
		if !isRefused {
			continue
		}
		read := &object.ReadRequest{Key: object.Key{Bucket: x.Bucket.Bucket, Name: file}, HeadOnly: true}
		read.Wish = &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
		switch info, err := x.unchecked.LookUp(ctx, read); {
		case isAbsence(err):
		case err != nil:
			return err
		case info.Size > 0:
			return x.access.DenyRight(&auth.Denied{Reason: fileAsFolder, Who: x.access.client()}, right)
		}
	}
	return nil
}
