package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// storeWithObject has the object "k" in the bucket "bkt". unsigned are the statuses of an unsigned GET without a
// condition and with one.
func storeWithObject(server string, unsigned [2]int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Server", server)
		switch {
		case r.URL.Path != "/bkt/k":
			fmt.Fprint(w, "<ListBucketResult><Name>bkt</Name><IsTruncated>false</IsTruncated>"+
				"<Contents><Key>k</Key><Size>1</Size></Contents></ListBucketResult>")
		case r.Header.Get("Authorization") != "":
			w.Header().Set("ETag", `"1"`)
			w.Header().Set("Last-Modified", time.Unix(1e9, 0).UTC().Format(http.TimeFormat))
			if r.Header.Get("If-None-Match") == `"1"` {
				w.WriteHeader(http.StatusNotModified)
				return
			}
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader("x"))
		case r.Header.Get("If-None-Match") == "":
			w.WriteHeader(unsigned[0])
		default:
			w.WriteHeader(unsigned[1])
		}
	}
}

func TestCheckSaysWhetherTheStoreIsTrusted(t *testing.T) {
	safe, unsafe, public := [2]int{403, 403}, [2]int{403, 304}, [2]int{200, 304}
	for _, c := range []struct {
		server   string
		unsigned [2]int
		setting  string
		code     int
		says     string
	}{
		{"MinIO", safe, "", exitDone, "warning: the origin is a MinIO that checks permissions first, but it is not trusted"},
		{"MinIO", safe, "false", exitDone, "ok: the origin is not trusted"},
		{"MinIO", unsafe, "", exitDone, "warning: the origin answers 304 before it checks permissions. It is not trusted"},
		{"MinIO", unsafe, "true", exitFailed, "failed: the origin answers 304 before it checks permissions"},
		{"MinIO", public, "", exitDone, "warning: the check cannot tell"},
		{"Ceph", public, "true", exitDone, "warning: the check cannot tell"},
		{"Ceph", safe, "", exitDone, "warning: the origin is not trusted"},
		{"Ceph", safe, "true", exitDone, "ok: the origin is trusted, because auth.s3.trust_304 is true"},
	} {
		s3, addressing := httptest.NewServer(storeWithObject(c.server, c.unsigned)), "path"
		if c.setting != "" {
			addressing += ", trust_304: " + c.setting
		}
		text := strings.Replace(fmt.Sprintf(signedForS3, t.TempDir(), s3.URL, addressing), "anonymous: true", "access_key: a, secret_key: b", 1)
		r := rookery(t, nil, "check", "--connect", "--config", writeConfig(t, text))
		s3.Close()
		_, rest, _ := strings.Cut(r.stdout+r.stderr, "bucket bkt, trust in 304s: ")
		line, _, _ := strings.Cut(rest, "\n")
		if r.code != c.code || !strings.HasPrefix(line, c.says) || !strings.Contains(line, "auth.s3.trust_304") {
			t.Errorf("got %+v, want %+v", r, c)
		}
	}
}
