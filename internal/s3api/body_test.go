package s3api

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

const streamed = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"

func TestParseBody(t *testing.T) {
	for _, c := range []struct {
		sent          int64
		hash, decoded string
		want          Body
		err           error
	}{
		{5, "UNSIGNED-PAYLOAD", "", Body{5, 5, false}, nil},
		{0, "", "", Body{}, nil},
		{5, "", "5", Body{5, 5, false}, nil},
		{-1, "", "5", Body{5, 5, false}, nil},
		{40, streamed, "5", Body{5, 40, true}, nil},
		{-1, streamed, "5", Body{5, -1, true}, nil},
		{0, streamed, "0", Body{}, nil},
		{-1, "", "", Body{}, ErrLengthNeeded},
		{40, streamed, "", Body{}, ErrLengthNeeded},
		{-1, "", "-1", Body{}, ErrLengthNeeded},
		{-1, "", "+5", Body{}, ErrLengthNeeded},
		{-1, "", "5 5", Body{}, ErrLengthNeeded},
		{-1, "", "9223372036854775808", Body{}, ErrLengthNeeded},
		{40, "UNSIGNED-PAYLOAD", "5", Body{}, ErrWrongLength},
		{4, "", "5", Body{}, ErrWrongLength},
		{0, "", "5", Body{}, ErrWrongLength},
		{0, streamed, "5", Body{}, ErrWrongLength},
		{4, streamed, "5", Body{}, ErrWrongLength},
	} {
		if got, err := ParseBody(c.sent, c.hash, strings.Fields(c.decoded)); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%+v: %+v, %v", c, got, err)
		}
	}
}

// TestCheckedBodies expects a right body unchanged, and never all of the content "hello" of a wrong one.
func TestCheckedBodies(t *testing.T) {
	plain, encoded := Body{Length: 5}, Body{Length: 5, IsEncoded: true}
	for _, c := range []struct {
		of   Body
		text string
		err  error
	}{
		{plain, "hello", nil},
		{Body{}, "", nil},
		{plain, "hell", ErrWrongLength},
		{plain, "hello!", ErrWrongLength},
		{Body{}, "x", ErrWrongLength},
		{encoded, "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", nil},
		{encoded, "4;chunk-signature=a\r\nhell\r\n1;chunk-signature=b\r\no\r\n0;chunk-signature=c\r\n\r\n", nil},
		{Body{IsEncoded: true}, "0\r\n\r\n", nil},
		{encoded, "6\r\nhello!\r\n0\r\n\r\n", ErrWrongLength},
		{encoded, "5\r\nhello\r\n1\r\n!\r\n0\r\n\r\n", ErrWrongLength},
		{encoded, "4\r\nhell\r\n0\r\n\r\n", ErrWrongLength},
		{encoded, "5\r\nhello\r\n0\r\n" + strings.Repeat("x", maxFrame+1), ErrWrongLength},
		{encoded, "5\r\nhello!\r\n0\r\n\r\n", errBrokenChunk},
		{encoded, "5\r\nhello\r\n", errBrokenChunk},
		{encoded, "5\r\nhe", errBrokenChunk},
		{encoded, "hello", errBrokenChunk},
		{encoded, "-5\r\nhello\r\n0\r\n\r\n", errBrokenChunk},
		{encoded, "5;" + strings.Repeat("x", maxFrame) + "\r\nhello\r\n0\r\n\r\n", errBrokenChunk},
	} {
		for _, split := range []func(io.Reader) io.Reader{iotest.HalfReader, iotest.OneByteReader, iotest.DataErrReader} {
			got, err := io.ReadAll(iotest.HalfReader(c.of.Checked(split(strings.NewReader(c.text)))))
			if !errors.Is(err, c.err) || err == nil && string(got) != c.text || err != nil && strings.Contains(string(got), "hello") {
				t.Errorf("%.40q: %.40q, %v, want %v", c.text, got, err, c.err)
			}
		}
	}
}
