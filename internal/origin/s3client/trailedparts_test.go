package s3client

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/testkit/s3test"
)

// partStore is a store that keeps the last part that it has accepted.
type partStore struct {
	mu sync.Mutex
	// framed and plain handle the parts with and without a trailer, after the store has received them.
	framed, plain partHandler
	part          []byte
}

// partHandler responds to a part, and returns the bytes that the store keeps, or nil.
type partHandler func(w http.ResponseWriter, r *http.Request, body []byte) []byte

func (s *partStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	handle := s.plain
	if r.Header.Get("X-Amz-Trailer") != "" {
		handle = s.framed
	}
	if kept := handle(w, r, body); kept != nil {
		s.part = kept
		w.Header().Set("ETag", cmp.Or(w.Header().Get("ETag"), fmt.Sprintf(`"%x"`, md5.Sum(kept))))
	}
}

func keeps(_ http.ResponseWriter, _ *http.Request, body []byte) []byte { return body }

func decodes(_ http.ResponseWriter, _ *http.Request, body []byte) []byte {
	content := []byte{}
	for {
		var size int
		line, rest, _ := bytes.Cut(body, []byte("\r\n"))
		if _, _ = fmt.Sscanf(string(line), "%x", &size); size == 0 {
			return content
		}
		content, body = append(content, rest[:size]...), rest[size+2:]
	}
}

// echoing is a handler that also responds with the checksum of the bytes that it keeps.
func echoing(h partHandler) partHandler {
	return func(w http.ResponseWriter, r *http.Request, body []byte) []byte {
		kept := h(w, r, body)
		w.Header().Set(crc32Trailer, crc32Of(kept))
		return kept
	}
}

// encrypting is a handler whose ETags are no MD5s.
func encrypting(h partHandler) partHandler {
	return func(w http.ResponseWriter, r *http.Request, body []byte) []byte {
		w.Header().Set("ETag", `"opaque"`)
		return h(w, r, body)
	}
}

func refuses(status int, code, message string) partHandler {
	return func(w http.ResponseWriter, r *http.Request, _ []byte) []byte {
		s3test.Refusing(status, code, message)(w, r)
		return nil
	}
}

// send uploads a part, and returns the status for the client. After a 200 the store must have exactly that part.
func (s *partStore) send(t *testing.T, c *Client, body []byte) int {
	t.Helper()
	w := trailedPart(body)
	w.Header = []object.Field{{Name: "Content-Md5", Value: contentMD5Of(body)}}
	_, err := c.Write(within(t), w, Call{})
	if refused, ok := errors.AsType[*object.OriginError](err); ok {
		return refused.Status
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || !bytes.Equal(s.part, body) {
		t.Errorf("got %v, and the store has %d bytes, want the part's %d", err, len(s.part), len(body))
	}
	return http.StatusOK
}

var demandsChecksum = refuses(400, "InvalidArgument", "checksum missing")

// verifying is a store that decodes trailers, and refuses a wrong checksum.
func verifying(w http.ResponseWriter, r *http.Request, body []byte) []byte {
	if !bytes.HasSuffix(body, []byte(crc32Of(decodes(w, r, body))+"\r\n\r\n")) {
		return refuses(400, "BadDigest", "")(w, r, body)
	}
	return echoing(decodes)(w, r, body)
}

func comparesMD5(w http.ResponseWriter, r *http.Request, body []byte) []byte {
	if claimed := r.Header.Get("Content-Md5"); claimed != "" && claimed != contentMD5Of(body) {
		return refuses(400, "BadDigest", "")(w, r, body)
	}
	return body
}

func contentMD5Of(body []byte) string {
	sum := md5.Sum(body)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// inTurn uses each handler for one request, and the last one for all further requests.
func inTurn(handlers ...partHandler) partHandler {
	return func(w http.ResponseWriter, r *http.Request, body []byte) []byte {
		h := handlers[0]
		if len(handlers) > 1 {
			handlers = handlers[1:]
		}
		return h(w, r, body)
	}
}

// Even the first part through a node succeeds, so the number of nodes does not matter.
func TestPartsReachEveryKindOfStoreIntact(t *testing.T) {
	for name, c := range map[string]struct{ framed, plain partHandler }{
		"verifies the checksum":     {verifying, demandsChecksum},
		"echoes the checksum":       {echoing(decodes), demandsChecksum},
		"decodes without an echo":   {decodes, demandsChecksum},
		"echoes and encrypts":       {encrypting(echoing(decodes)), demandsChecksum},
		"keeps the framing":         {keeps, keeps},
		"sums up the framing":       {echoing(keeps), keeps},
		"compares the Content-MD5":  {comparesMD5, comparesMD5},
		"compares the payload hash": {refuses(400, "XAmzContentSHA256Mismatch", ""), keeps},
		"parses the payload hash":   {refuses(400, "InvalidArgument", "x-amz-content-sha256 must be"), keeps},
		"lacks the encoding":        {refuses(501, "NotImplemented", ""), keeps},
	} {
		for _, size := range trailerSizes {
			store := &partStore{framed: c.framed, plain: c.plain}
			client, body := connect(t, serving(t, store.ServeHTTP), avoidsTrailers), numbered(size)
			if got := [2]int{store.send(t, client, body), store.send(t, client, body)}; got != [2]int{200, 200} {
				t.Errorf("a store that %s, %d bytes: got %v, want 200 twice", name, size, got)
			}
		}
	}
}

// The store demands the checksum, so a plain part would get 400.
func TestOtherFailuresDoNotEndTheTrailersOfParts(t *testing.T) {
	for code, c := range map[string]struct {
		status int
		want   [3]int // for the first part, if the stray response is that to the first, second or third request
	}{
		"BadDigest":                 {400, [3]int{200, 400, 200}},
		"InvalidArgument":           {400, [3]int{200, 400, 200}},
		"XAmzContentSHA256Mismatch": {400, [3]int{200, 503, 200}},
		"NoSuchUpload":              {404, [3]int{200, 404, 200}},
		"NotImplemented":            {501, [3]int{200, 503, 200}},
	} {
		for at, first := range c.want {
			handlers := []partHandler{verifying, verifying, verifying, verifying}
			handlers[at] = refuses(c.status, code, "")
			store := &partStore{framed: inTurn(handlers...), plain: demandsChecksum}
			client, body := connect(t, serving(t, store.ServeHTTP), avoidsTrailers), numbered(100)
			want := [3]int{first, 200, 200}
			if at == 2 {
				want[1] = c.status
			}
			got := [3]int{store.send(t, client, body), store.send(t, client, body), store.send(t, client, body)}
			if got != want {
				t.Errorf("%s for request %d: got %v, want %v", code, at+1, got, want)
			}
		}
	}
}

func TestARefusedPlainPartBringsTheTrailersBack(t *testing.T) {
	lacking := refuses(501, "NotImplemented", "")
	store := &partStore{framed: inTurn(lacking, lacking, verifying), plain: demandsChecksum}
	client, body := connect(t, serving(t, store.ServeHTTP), avoidsTrailers), numbered(100)
	if got := [2]int{store.send(t, client, body), store.send(t, client, body)}; got != [2]int{400, 200} {
		t.Errorf("got %v, want 400 and 200", got)
	}
}

// After the probe, another program has the store's address.
func TestAGarbledPartGetsNoETag(t *testing.T) {
	store := &partStore{framed: inTurn(verifying, keeps), plain: keeps}
	client, body := connect(t, serving(t, store.ServeHTTP), avoidsTrailers), numbered(100)
	written, err := client.Write(within(t), trailedPart(body), Call{})
	got := s3api.ErrorOf(within(t), err)
	if written != nil || got.Status != 503 || !strings.Contains(got.Message, "s3.upload_trailers") {
		t.Errorf("got %v and %v, want a 503 that names s3.upload_trailers", written, got)
	}
	if got := store.send(t, client, body); got != http.StatusOK {
		t.Errorf("got %d for the repeated part, want 200", got)
	}
}

func TestAPartWithAWrongChecksumTellsNothingAboutTheStore(t *testing.T) {
	earlier := numbered(50)
	store := &partStore{framed: verifying, plain: demandsChecksum, part: earlier}
	client, body := connect(t, serving(t, store.ServeHTTP), avoidsTrailers), numbered(100)
	_, err := client.Write(within(t), asPart(withTrailer(putOf(body), crc32Trailer, "AAAAAA==")), Call{})
	if refusal, _ := errors.AsType[*s3api.Error](err); refusal == nil || refusal.Code != "BadDigest" {
		t.Errorf("got %v, want the node's own BadDigest", err)
	}
	store.mu.Lock()
	if !bytes.Equal(store.part, earlier) {
		t.Errorf("the store has %q, want the earlier part", store.part)
	}
	store.mu.Unlock()
	if got := store.send(t, client, body); got != http.StatusOK {
		t.Errorf("got %d for the next part, want 200", got)
	}
}

type readFunc func([]byte) (int, error)

func (f readFunc) Read(p []byte) (int, error) { return f(p) }

// The client sends the second half of each part only after the store has received a quarter.
func TestPartsStreamToTheStore(t *testing.T) {
	body := numbered(4 << 20)
	for name, framed := range map[string]partHandler{"with trailers": echoing(decodes), "without": keeps} {
		store, arrived := &partStore{framed: framed, plain: keeps}, make(chan struct{}, 2)
		client := connect(t, serving(t, func(w http.ResponseWriter, r *http.Request) {
			var quarter strings.Builder
			if _, err := io.CopyN(&quarter, r.Body, int64(len(body)/4)); err == nil { // a probe is shorter
				arrived <- struct{}{}
			}
			r.Body = io.NopCloser(io.MultiReader(strings.NewReader(quarter.String()), r.Body))
			store.ServeHTTP(w, r)
		}), avoidsTrailers)
		for attempt := range 2 {
			ctx, w := within(t), trailedPart(body)
			w.Body = io.MultiReader(io.LimitReader(w.Body, int64(len(body)/2)), readFunc(func([]byte) (int, error) {
				select {
				case <-arrived:
					return 0, io.EOF
				case <-ctx.Done():
					return 0, errors.New("the store has not received the start of the part")
				}
			}), w.Body)
			if _, err := client.Write(ctx, w, Call{}); err != nil {
				t.Fatalf("%s, attempt %d: got %v, want the part to stream", name, attempt, err)
			}
		}
	}
}
