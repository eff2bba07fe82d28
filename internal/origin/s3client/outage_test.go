package s3client

import (
	"context"
	"testing"

	"rookery/internal/object"
)

func TestOnlyS3sOwnErrorsAreAnOutage(t *testing.T) {
	slowDown, withoutCode := &object.OriginError{Status: 503, Code: "SlowDown"}, &object.OriginError{Status: 503}
	for name, c := range map[string]struct {
		results []error
		want    bool
	}{
		"an internal error":      {[]error{&object.OriginError{Status: 500, Code: "InternalError"}}, true},
		"probes fail too":        {[]error{slowDown, withoutCode}, true},
		"a reader has left":      {[]error{slowDown, context.Canceled}, true},
		"the page of a proxy":    {[]error{withoutCode}, false},
		"S3 has recovered":       {[]error{slowDown, nil}, false},
		"an object is missing":   {[]error{slowDown, &object.OriginError{Status: 404, Code: "NoSuchKey"}}, false},
		"the route is lost then": {[]error{slowDown, &object.OriginError{Status: 504}}, false},
		"a wrong secret":         {[]error{&object.OriginError{Status: 502, Code: "SignatureDoesNotMatch"}}, false},
	} {
		client := &Client{standing: new(standing)}
		for _, err := range c.results {
			client.standing.noteOutage(err)
		}
		if got := client.ReportsOutage(); got != c.want {
			t.Errorf("%s: outage is %t, want %t", name, got, c.want)
		}
	}
}
