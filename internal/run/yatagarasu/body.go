package yatagarasu

import (
	"bytes"
	"io"
	"net/http"
	"time"
)

const (
	// maxBody limits the body of a request.
	maxBody = 1 << 20
	// bodyTime is how long a client may take to send it, and restTime how long net/http waits for a body that
	// nobody has read.
	bodyTime = 10 * time.Second
	restTime = time.Second
)

func setReadDeadline(w http.ResponseWriter, after time.Duration) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(after)) // fails only on a dead connection
}

// translatedBody is a request's body in Rookery's form. It is only read once the admin API has checked the token.
type translatedBody struct {
	w         http.ResponseWriter
	body      io.ReadCloser
	translate func(body []byte) []byte
	text      *bytes.Reader // nil before the first Read
}

// Read implements io.Reader.
func (b *translatedBody) Read(p []byte) (int, error) {
	if b.text == nil {
		setReadDeadline(b.w, bodyTime)
		body, err := io.ReadAll(http.MaxBytesReader(b.w, b.body, maxBody))
		if err != nil {
			return 0, err
		}
		_ = http.NewResponseController(b.w).SetReadDeadline(time.Time{}) // an expired deadline would end the request
		b.text = bytes.NewReader(b.translate(body))
	}
	return b.text.Read(p)
}
