package hooks

import (
	"context"
	"errors"
	"mime"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/hooks/expr"
)

var (
	errUnknownType = &s3api.Error{
		Status: 403, Code: "AccessDenied",
		Message: "The bucket checks the type of uploads. Send one valid Content-Type, and with a copy " +
			"x-amz-metadata-directive: REPLACE.",
	}
	errUnknownLength = &s3api.Error{
		Status: 403, Code: "AccessDenied",
		Message: "The bucket checks the size of uploads, which this request does not tell. Upload the object in one " +
			"request, not in parts.",
	}
)

// CheckWrite applies the hooks that deny to each name that a write changes.
func (h *Hooks) CheckWrite(ctx context.Context, x *serve.Exchange, w *object.Write, length int64) error {
	if h.effects&deny == 0 {
		return nil
	}
	if !serve.IsWrite(x.Request.Method) {
		return h.checkWriter(x)
	}
	op := &x.Op
	if op.Kind == s3api.DeleteObjects {
		for _, name := range w.Changes {
			if err := h.checkChange(x, s3api.Right{Action: auth.Delete, Name: name}, expr.Upload{}); err != nil {
				return err
			}
		}
		return nil
	}
	for _, action := range op.Also {
		if err := h.checkChange(x, s3api.Right{Action: action, Name: op.Name}, expr.Upload{}); err != nil {
			return err
		}
	}
	return h.checkUpload(ctx, x, w, uploadOf(x, w, length))
}

// checkWriter checks a read that only writers may send, as if it were the PUT of the same setting. Middleware has
// checked it as a read.
func (h *Hooks) checkWriter(x *serve.Exchange) error {
	op := &x.Op
	if !op.ForWriters || op.Right.Action != auth.Write && !slices.Contains(op.Also, auth.Write) {
		return nil
	}
	in := newInput(x, auth.Write, op.Name)
	defer release(in)
	who := x.Access().Identity()
	in.Claims, in.Method = claimsOf(who), http.MethodPut
	return refusal(x, h.check(in, who), s3api.Right{Action: auth.Write, Name: op.Name})
}

// checkUpload checks what a write stores. It asks for the source of a copy only if a hook needs it.
func (h *Hooks) checkUpload(ctx context.Context, x *serve.Exchange, w *object.Write, u expr.Upload) error {
	err := h.checkChange(x, x.Op.Right, u)
	isUnknown := errors.Is(err, expr.ErrUnknownType) || errors.Is(err, expr.ErrUnknownLength)
	if isUnknown && w.Source != nil && resourceOf(&x.Op) == "" {
		err = h.checkCopy(ctx, x, w, u)
	}
	told := errUnknownType
	switch {
	case errors.Is(err, expr.ErrUnknownLength):
		told = errUnknownLength
	case !errors.Is(err, expr.ErrUnknownType):
		return err
	}
	access := x.Access()
	_ = access.Deny(&auth.Denied{Reason: deniedReason, Who: access.Identity()}) // the client gets the cause instead
	return told
}

func (h *Hooks) checkChange(x *serve.Exchange, right s3api.Right, u expr.Upload) error {
	in := newInput(x, right.Action, right.Name)
	defer release(in)
	who := x.Access().Identity()
	in.Claims, in.Upload = claimsOf(who), u
	return refusal(x, h.check(in, who), right)
}

// checkCopy checks a copy by the present version of its source, which the client may read, and has S3 copy no other.
func (h *Hooks) checkCopy(ctx context.Context, x *serve.Exchange, w *object.Write, u expr.Upload) error {
	const pin = "X-Amz-Copy-Source-If-Match"
	now := &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	source, err := x.Unchecked().LookUp(ctx, &object.ReadRequest{Key: *w.Source, HeadOnly: true, CacheControl: now})
	if err != nil {
		return err
	}
	switch own := valuesOf(w.Header, pin); {
	case len(own) == 0:
		w.Header = append(w.Header, object.Field{Name: pin, Value: source.ETag})
	case len(own) > 1 || strings.Trim(own[0], `"`) != strings.Trim(source.ETag, `"`):
		return s3api.ErrPreconditionFailed
	}
	u.Length, u.LengthIs = source.Size, expr.Known
	if directive := directiveOf(x, w); directive != "" && directive != "COPY" {
		return h.checkChange(x, x.Op.Right, u)
	}
	// Some stores take the request's type even without REPLACE.
	for _, value := range append(valuesOf(w.Header, "Content-Type"), source.Get("Content-Type")) {
		u.Type, u.TypeIs = mediaType(value)
		if err := h.checkChange(x, x.Op.Right, u); err != nil {
			return err
		}
	}
	return nil
}

// uploadOf returns what a write stores, as far as the request itself tells.
func uploadOf(x *serve.Exchange, w *object.Write, length int64) (u expr.Upload) {
	op, method := &x.Op, x.Request.Method
	if op.Name == "" || method == http.MethodDelete {
		return u
	}
	if op.Kind == s3api.Other || w.Signed != nil && op.HasUnknown { // S3 may do anything with it
		return expr.Upload{TypeIs: expr.Unknown, LengthIs: expr.Unknown}
	}
	types := valuesOf(w.Header, "Content-Type")
	if u.Type, u.TypeIs = mediaType(strings.Join(types, ",")); len(types) > 1 {
		u.TypeIs = expr.Unknown
	}
	switch resourceOf(op) {
	case "":
	case "uploads":
		u.LengthIs = expr.Unknown
		return u
	case "uploadId": // the type was checked when the upload began
		return expr.Upload{LengthIs: expr.Unknown}
	default:
		return expr.Upload{}
	}
	if w.Source == nil && len(settingOf(x, w, "X-Amz-Copy-Source")) == 0 {
		u.Length, u.LengthIs = length, expr.Known
		return u
	}
	if u.LengthIs = expr.Unknown; directiveOf(x, w) != "REPLACE" || u.Type == "" {
		u.TypeIs = expr.Unknown
	}
	return u
}

// resourceOf returns the sub-resource of a write that the table of operations lists; "" for none.
func resourceOf(op *s3api.Operation) string {
	for p := range s3api.Parameters(op.Query) {
		if p.Name != "partNumber" && p.Name != "versionId" {
			return p.Name
		}
	}
	return ""
}

// mediaType returns a Content-Type without its parameters. One that is malformed is unknown: browsers take the last
// type of "image/png, text/html".
func mediaType(value string) (string, expr.State) {
	if value == "" {
		return "", expr.Known
	}
	name, _, err := mime.ParseMediaType(value)
	if err != nil || strings.Contains(value, ",") && strings.Contains(value, `\`) { // parsers differ on escaped quotes
		return "", expr.Unknown
	}
	return name, expr.Known
}

func directiveOf(x *serve.Exchange, w *object.Write) string {
	return strings.Join(slices.Compact(settingOf(x, w, "X-Amz-Metadata-Directive")), ",")
}

// settingOf returns the values of an x-amz-* field that S3 gets, in the header or in a presigned query.
func settingOf(x *serve.Exchange, w *object.Write, name string) []string {
	return append(valuesOf(w.Header, name), valuesOf(x.Op.Settings, name)...)
}

func valuesOf(fields []object.Field, name string) (values []string) {
	for _, f := range fields {
		if f.Name == name {
			values = append(values, f.Value)
		}
	}
	return values
}
