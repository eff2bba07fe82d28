package sts

import (
	"encoding/xml"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// FuzzParseForm checks that each form gives a token within the bounds, or a 400 whose XML is well-formed.
func FuzzParseForm(f *testing.F) {
	const valid = "Action=AssumeRoleWithWebIdentity&WebIdentityToken=a.b.c"
	for _, seed := range []string{
		"", "&", "%zz", valid, valid + "%0D%0A", valid + "&DurationSeconds=900", valid + "&Policy=<", valid + ";",
		"Action=AssumeRole", "Action=AssumeRole&Policy=", "Action=AssumeRole&PolicyArns.member.1.arn=a",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		wanted, refused := parseForm(text)
		if refused != nil {
			var document struct{ Error struct{ Code string } }
			err := xml.Unmarshal([]byte(errorXML(refused, "id")), &document)
			if err != nil || refused.status != http.StatusBadRequest || document.Error.Code != refused.code {
				t.Errorf("%+v, %v", refused, err)
			}
			return
		}
		if wanted.role != nil {
			role, refused := parseRole(wanted.role)
			if refused == nil && (wanted.role.Has("Policy") != (role.Policy != nil) || wanted.role.Get("PolicyArns.member.1.arn") != "") {
				t.Errorf("got %+v, want each restriction used or refused", role)
			}
			return
		}
		form, _ := url.ParseQuery(text)
		isInBounds := wanted.atMost == 0 || wanted.atMost >= 15*time.Minute && wanted.atMost <= 7*24*time.Hour
		if wanted.token == "" || !strings.Contains(form.Get("WebIdentityToken"), wanted.token) || !isInBounds || form.Get("Policy") != "" {
			t.Errorf("%+v", wanted)
		}
	})
}
