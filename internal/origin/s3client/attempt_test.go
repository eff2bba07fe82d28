package s3client

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestOnlyAnUnfinishedBodyFailsAfterItsAttempt reads as net/http does when S3 has responded first.
func TestOnlyAnUnfinishedBodyFailsAfterItsAttempt(t *testing.T) {
	for sent, want := range map[int]error{0: errAttemptEnded, 3: errAttemptEnded, 4: io.EOF} {
		body, free, err := script(t, 0, s3test.Meta{}, nil).openUpload(&object.Write{Method: "PUT", Body: strings.NewReader("text"), Length: 4})
		testkit.Must(t, err)
		a := newAttempt(body, &exchange{silence: silence{limit: time.Hour, timer: time.NewTimer(time.Hour)}})
		_, err = io.ReadFull(a, make([]byte, sent))
		testkit.Must(t, err)
		a.end()
		if n, err := a.Read(make([]byte, 1)); n != 0 || !errors.Is(err, want) {
			t.Errorf("after %d of 4 bytes: got %d and %v, want %v", sent, n, err, want)
		}
		free()
	}
}
