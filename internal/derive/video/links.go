package video

import (
	"bytes"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/auth/authn"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// maxPlaylistBytes limits a playlist with its client's addresses, which is in memory for each request. It allows a
// token of 4 KiB in a film of two hours.
const maxPlaylistBytes = 8 << 20

// links completes the addresses of a stored playlist for one request.
type links struct {
	path        string        // relative; "" keeps the player's
	kept        string        // parameters of the request, each followed by "&"
	credentials auth.Delegate // nil if the request's query has none
}

// linksOf returns the links for an authorised request.
func (d *Delivery) linksOf(x *serve.Exchange) (l links, err error) {
	if access := x.Access(); access.Identity().Scheme == authn.SchemeS3 && access.HoldsLink() {
		return l, errSignedForS3
	}
	if l.credentials, err = x.Access().Delegate(); err != nil {
		return l, err
	}
	l.kept = d.keptParameters(x)
	switch name := lastSegment(x); {
	case d.OnlyQueries, name == ".", name == "..": // players would take these names for folders
	case x.Trials().IsAliased():
		l.path = "./" + aliasName
	default:
		l.path = "./" + s3api.Escape(name)
	}
	return l, nil
}

// lastSegment returns the decoded end of the request's path. An encoded slash does not begin a segment for a player.
func lastSegment(x *serve.Exchange) string {
	raw := x.Target.RawPath[strings.LastIndexByte(x.Target.RawPath, '/')+1:]
	if x.Bucket.PlusIsSpace {
		raw = strings.ReplaceAll(raw, "+", " ")
	}
	name, _ := url.PathUnescape(raw) // the whole path is valid
	return name
}

// keptParameters returns the parameters of the request that hooks read, apart from those of S3, of video and of
// credentials.
func (d *Delivery) keptParameters(x *serve.Exchange) string {
	var kept strings.Builder
	tokens := x.Bucket.Guard.TokenSources().Parameters
	for p := range s3api.Parameters(x.Target.Query) {
		isOwn := IsParameter(p.Name) || p.Name == targetParameter || s3api.IsOfRead(p.Name) ||
			strings.HasPrefix(p.Name, "rk-") || slices.Contains(tokens, p.Name)
		if !isOwn && d.KeepsParameter != nil && d.KeepsParameter(p.Name) {
			value, _ := p.Value() // hooks too see an invalid value as empty
			kept.WriteString(s3api.Escape(p.Name) + "=" + s3api.Escape(value) + "&")
		}
	}
	return kept.String()
}

// to returns the address with a stored query. That stays at the end, because ffmpeg checks the ending of an address.
func (l *links) to(query string) (address string, err error) {
	if query = l.kept + query; l.credentials != nil {
		if query, err = l.credentials(query); err != nil {
			return "", fmt.Errorf("add credentials to a playlist: %w", err)
		}
	}
	return l.path + "?" + query, nil
}

// sizeOf returns the size of a playlist with the request's addresses, each of which grows by the same length.
func (l *links) sizeOf(stored []byte) int {
	const query = "q"
	sample, _ := l.to(query) // complete gets the same error
	added := max(0, len(sample)-len(query))
	return min(len(stored)+added*bytes.Count(stored, []byte("?")), maxPlaylistBytes)
}

// complete appends a playlist with the request's addresses to text. In a stored one only addresses contain a question
// mark. They begin with it, and end with their line or their quoted string.
func (l *links) complete(text, stored []byte) ([]byte, error) {
	for {
		before, rest, found := bytes.Cut(stored, []byte("?"))
		text = append(text, before...)
		end := bytes.IndexAny(rest, "\"\n")
		if !found || end < 0 {
			return text, nil
		}
		address, err := l.to(string(rest[:end]))
		if err != nil {
			return nil, err
		}
		if text = append(text, address...); len(text) > maxPlaylistBytes {
			return nil, errLongPlaylist
		}
		stored = rest[end:]
	}
}
