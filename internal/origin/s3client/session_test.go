package s3client

import (
	"fmt"
	"net/http"
	"testing"

	"rookery/internal/object"
)

// TestSessionsThatFail uses a directory bucket whose sessions fail. The SDK creates them in its own
// goroutine, where a panic would end the process.
func TestSessionsThatFail(t *testing.T) {
	const session = `<CreateSessionResult><Credentials><AccessKeyId>A</AccessKeyId><SecretAccessKey>S</SecretAccessKey>` +
		`<SessionToken>T</SessionToken><Expiration>%s</Expiration></Credentials></CreateSessionResult>`
	for name, answer := range map[string]func(w http.ResponseWriter){
		"empty":  func(http.ResponseWriter) {},
		"no XML": func(w http.ResponseWriter) { fmt.Fprint(w, "hello") },
		"cut":    func(w http.ResponseWriter) { fmt.Fprint(w, session[:60]) },
		"without keys": func(w http.ResponseWriter) {
			fmt.Fprint(w, "<CreateSessionResult><Credentials/></CreateSessionResult>")
		},
		"another":       func(w http.ResponseWriter) { fmt.Fprint(w, "<ListBucketResult/>") },
		"no time":       func(w http.ResponseWriter) { fmt.Fprintf(w, session, "soon") },
		"ended":         func(w http.ResponseWriter) { fmt.Fprintf(w, session, "2001-01-01T00:00:00Z") },
		"refused":       func(w http.ResponseWriter) { w.WriteHeader(http.StatusForbidden) },
		"failed":        func(w http.ResponseWriter) { w.WriteHeader(http.StatusInternalServerError) },
		"redirected":    func(w http.ResponseWriter) { w.WriteHeader(http.StatusTemporaryRedirect) },
		"no content":    func(w http.ResponseWriter) { w.WriteHeader(http.StatusNoContent) },
		"no connection": func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			s3 := newEverywhere(t)
			s3.session = answer
			client := s3.connect(t, func(o *Options) { o.Bucket = "dir--euc1-az1--x-s3" })
			key := object.Key{Name: "k"}
			_, headErr := client.Head(within(t), key, Call{})
			got, getErr := client.Get(within(t), object.Fetch{Key: key}, Call{})
			if getErr == nil {
				got.Body.Close()
			}
			_, queryErr := client.Query(within(t), object.Query{Operation: object.ListObjectsV2}, Call{})
			for _, err := range []error{headErr, getErr} {
				if name != "ended" && asOriginError(err) == nil {
					t.Errorf("got %v", err)
				}
			}
			failed(t, queryErr)
		})
	}
}
