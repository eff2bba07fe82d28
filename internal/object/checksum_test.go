package object

import "testing"

func TestChecksumsOfEachKind(t *testing.T) {
	for name, value := range map[string]string{ // of the text 123456789
		"Crc32": "y/Q5Jg==", "Crc32c": "4waSgw==", "Crc64nvme": "rosUhgp5mIg=", "Md5": "JfnnlDI7RTiF9RgfG2JNCw==",
		"Sha1": "98O8HYCOBHMq32eZZczDTKeuNEE=", "Sha256": "FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU=",
	} {
		info := Info{ETag: `"e"`, Header: []Field{{"X-Amz-Checksum-" + name, value}}}
		for text, want := range map[string]bool{"123456789": true, "123456788": false, "": false} {
			sum := info.Checksum()
			if _, _ = sum.Write([]byte(text)); sum.Matches() != want {
				t.Errorf("%s of %q: matches: %t, want %t", name, text, !want, want)
			}
		}
	}
}

func TestWhichChecksumsAreCompared(t *testing.T) {
	crc, gzip := Field{"X-Amz-Checksum-Crc32", "y/Q5Jg=="}, Field{"Content-Encoding", "gzip"}
	for name, c := range map[string]struct {
		etag   string
		header []Field
		want   bool
	}{
		"one upload":                {`"e"`, []Field{crc}, true},
		"parts, of the whole":       {`"e-2"`, []Field{crc, {"X-Amz-Checksum-Type", "FULL_OBJECT"}}, true},
		"parts, composite":          {`"e-2"`, []Field{crc, {"X-Amz-Checksum-Type", "COMPOSITE"}}, false},
		"parts, without a type":     {`"e-2"`, []Field{crc}, false},
		"with the number of parts":  {`"e"`, []Field{{crc.Name, crc.Value + "-2"}}, false},
		"in hex":                    {`"e"`, []Field{{"X-Amz-Checksum-Crc64nvme", "ae8b14860a799888"}}, false},
		"of an unknown kind":        {`"e"`, []Field{{"X-Amz-Checksum-Xxhash64", "rosUhgp5mIg="}}, false},
		"stored compressed":         {`"e"`, []Field{gzip, crc}, true},
		"compressed by a proxy":     {`W/"e"`, []Field{gzip, crc}, false},
		"with a weak ETag as it is": {`W/"e"`, []Field{crc}, true},
	} {
		if got := (&Info{ETag: c.etag, Header: c.header}).Checksum() != nil; got != c.want {
			t.Errorf("%s: compared: %t, want %t", name, got, c.want)
		}
	}
}
