package serve

import (
	"errors"
	"net/http"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// This file has the rules for stores that take keys for paths. The node sends a name as the client has spelled it, and
// with its own credentials, so it must refuse every name that such a store could read as a forbidden one.

// folderPage is the reason in the audit log and in the metrics.
const folderPage = "folder_page"

// checkObject returns an error if the store could take a name for something else than an object of the bucket. The
// error is an *auth.Denied if that could be a web server's page with hidden names.
func (r *Route) checkObject(name string) error {
	switch {
	case r.LiteralNames:
	case r.hidesFolders() && isFolder(name):
		return &auth.Denied{Reason: folderPage}
	case !object.IsOfObject(name):
		return s3api.ErrInvalidURI
	}
	return nil
}

// checkPrefix is checkObject for the prefix of a list, which a web server takes for a request for its top folder.
func (r *Route) checkPrefix(prefix string) error {
	switch {
	case r.LiteralNames:
	case r.hidesFolders():
		return &auth.Denied{Reason: folderPage}
	case !object.StaysInside(prefix):
		return s3api.ErrInvalidURI
	}
	return nil
}

func (r *Route) hidesFolders() bool { return r.WebServer && len(HiddenNamesOf(r)) > 0 }

// isFolder reports whether a name is that of a folder for a web server.
func isFolder(name string) bool {
	last := name[strings.LastIndexAny(name, `/\`)+1:]
	return last == "" || last == "." || last == ".."
}

// CheckNames returns an error if the operation's name or prefix must not reach the store, and records a refusal.
// Authorize calls it, so only a handler that authorises in another way has to.
func (a *Access) CheckNames() (err error) {
	switch op := a.op; {
	case a.isOfMountPoint():
	case op.Name != "":
		err = a.bucket().checkObject(op.Name)
	case op.Kind == s3api.ListObjects, op.Kind.IsForS3():
		err = a.bucket().checkPrefix(op.List.Prefix)
	}
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return a.Deny(denied)
	}
	return err
}

// isOfMountPoint reports whether the request is a plain HEAD or PUT of the key "/", in which s3fs keeps the mode of its
// mount point. A store may take it for a request for the bucket, but it neither lists nor deletes that.
func (a *Access) isOfMountPoint() bool {
	method := a.request.Method
	return a.op.Name == "/" && a.target.Query == "" && (method == http.MethodHead || method == http.MethodPut) &&
		!a.bucket().WebServer
}

// RefusesObject reports whether the name of an object in the request's body must not reach the store.
func (a *Access) RefusesObject(name string) bool {
	return a.policy.refusesName(name) || a.bucket().checkObject(name) != nil
}
