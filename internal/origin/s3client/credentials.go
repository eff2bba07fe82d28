package s3client

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"

	"rookery/internal/object"
)

// ErrCredentials is wrapped in errors that are caused by the node's own credentials, clock or region, or by its
// account's download cap. Clients cannot fix such errors.
var ErrCredentials = errors.New("S3 refuses this node's credentials")

// Credentials are the access keys for S3 that the configuration provides. SessionToken may be "".
type Credentials struct{ AccessKey, SecretKey, SessionToken string }

func credentialsOf(keys *aws.Credentials) Credentials {
	return Credentials{keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken}
}

// keyCache is a source of credentials that can usually provide them without waiting.
type keyCache interface {
	// cached returns what Retrieve would return, or false if Retrieve would have to wait.
	cached() (_ Credentials, isValid bool)
}

// configured holds the credentials from Options. Renew replaces them.
type configured struct {
	keys atomic.Pointer[aws.Credentials]
}

func newConfigured(c Credentials) *configured {
	k := new(configured)
	k.set(c)
	return k
}

func (k *configured) set(c Credentials) {
	k.keys.Store(&aws.Credentials{
		AccessKeyID: c.AccessKey, SecretAccessKey: c.SecretKey, SessionToken: c.SessionToken, Source: "rookery",
	})
}

// Retrieve returns the latest credentials.
func (k *configured) Retrieve(context.Context) (aws.Credentials, error) { return *k.keys.Load(), nil }

func (k *configured) cached() (Credentials, bool) { return credentialsOf(k.keys.Load()), true }

// Renew replaces the configured credentials. The Client must have been created with an AccessKey. Every later request
// to S3 uses the new credentials, even if the request continues a read that began earlier.
func (c *Client) Renew(keys Credentials) { c.configured.set(keys) }

// explain finds out why S3 has refused a HEAD, by repeating the request as a GET. Only the response to a GET has an
// error code, which shows whether S3 denies access to the object or refuses the node's credentials. explain returns the
// more specific error. It returns nil if S3 accepts the GET. The caller should then repeat the HEAD, because the node's
// credentials or permissions may have changed since the first HEAD.
func (c *Client) explain(ctx context.Context, key object.Key, err error, call Call) error {
	refused, isRefused := errors.AsType[*object.OriginError](err)
	// The only refusal that an anonymous node gets is a spent cap, so it sends the GET only after it has seen one.
	isWorthAGet := c.standing.signed || c.standing.hasSpentCap()
	if !isWorthAGet || !isRefused || refused.Code != "" {
		return err
	}
	mayRefuseNode := refused.Status == http.StatusBadRequest || refused.Status == http.StatusUnauthorized ||
		refused.Status == http.StatusForbidden
	if !mayRefuseNode {
		return err
	}
	r := c.beginRead(ctx, getKind, http.MethodGet, object.Fetch{Key: key, To: 1}, call)
	defer r.cancel(nil)
	res, sendErr := c.objects.send(r)
	if sendErr != nil {
		r.answered(sendErr)
		return err
	}
	defer res.Body.Close()
	told := c.responses.refusal(res)
	r.answered(told)
	if errors.Is(told, ErrCredentials) {
		return told
	}
	if because, ok := errors.AsType[*object.OriginError](told); ok && because.Status == refused.Status {
		return told
	}
	switch res.StatusCode {
	case http.StatusOK, http.StatusPartialContent, http.StatusNotFound, http.StatusRequestedRangeNotSatisfiable:
		return nil
	}
	return err
}
