package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

const (
	staffIssuer = "{issuer: staff, audience: x, algorithm: RS256, jwks_url: https://i.test/k}"
	oneIssuer   = "issuers: [" + staffIssuer + "]"
	twoIssuers  = "issuers: [" + staffIssuer + ", {issuer: shop, audience: x, algorithm: RS256, jwks_url: https://j.test/k}]"
	ofStaff     = `{claim: iss, operator: equals, value: "staff"}`
	ofBoth      = "{claim: iss, operator: in, value: [staff, shop]}"
	isAdmin     = "{claim: role, operator: equals, value: admin}"
	ownFolder   = `{path: "/${sub}/**"}`
)

// withTokens returns a file with further keys in the jwt section, in the bucket's auth.jwt, and in the bucket.
func withTokens(top, own, bucket string) string {
	return fmt.Sprintf("jwt: {enabled: true, %s}\nbuckets: [{name: b, s3: {bucket: b}, auth: {enabled: true, jwt: {%s}}, %s}]",
		top, own, bucket) + ttlLine
}

func originalsFor(claims string) string {
	const rule = `match: "*", marks: [{type: text, text: a, position: center}]`
	return "images: {enabled: true, allow: any, watermarks: [{" + rule + ", original_claims: " + claims + "}]}"
}

func TestConditionsForSeveralIssuersMustNameOne(t *testing.T) {
	accept := func(text string) {
		if _, _, err := parse("f", []byte(text), environment(), thisHost); err != nil {
			t.Errorf("%s\n got %v, want no error", text, err)
		}
	}
	places := map[string]func(issuers, list string) string{
		"jwt.claims":          func(i, l string) string { return withTokens(i+", claims: "+l, "", "") },
		"claims":              func(i, l string) string { return withTokens(i, "claims: "+l, "") },
		"own issuers":         func(i, l string) string { return withTokens(oneIssuer, i+", claims: "+l, "") },
		"own with jwt.claims": func(i, l string) string { return withTokens(oneIssuer+", claims: "+l, i, "") },
		"write_claims":        func(i, l string) string { return withTokens(i, "write_claims: "+l, "") },
		"delete_claims":       func(i, l string) string { return withTokens(i, "delete_claims: "+l, "") },
		"original_claims":     func(i, l string) string { return withTokens(i, "", originalsFor(l)) },
		"admin_claims":        func(i, l string) string { return withTokens(i+", admin_claims: "+l, "", "") },
	}
	for list, isRefused := range map[string]bool{
		isAdmin:                                           true,
		ownFolder:                                         true,
		`{path: ["/${iss}/**", "/${sub}/a"]}`:             true,
		"{not: " + isAdmin + "}":                          true,
		"{claim: org.iss, operator: exists}":              true,
		"{and: [" + isAdmin + "]}":                        true,
		"{or: [" + ofStaff + ", " + isAdmin + "]}":        true,
		"{or: [" + ofStaff + ", {path: /a}]}, " + isAdmin: true,
		"{not: {and: [" + ofStaff + ", " + isAdmin + "]}}, " + ownFolder: true,

		ofStaff:                              false,
		isAdmin + ", " + ofStaff:             false,
		ofBoth + ", " + ownFolder:            false,
		"{not: " + ofStaff + "}, " + isAdmin: false,
		`{path: "/${iss}/${sub}/**"}`:        false,
		`{path: "/**"}`:                      false,
		"{claim: exp, operator: exists}":     false,
		"{or: [{path: /a}, {and: [" + ofStaff + ", " + ownFolder + "]}]}": false,
		"{or: [" + ofStaff + ", {and: [" + ofBoth + "]}]}, " + isAdmin:    false,
	} {
		for place, file := range places {
			if place == "admin_claims" && strings.Contains(list, "path") {
				continue
			}
			if !isRefused {
				accept(file(twoIssuers, "["+list+"]"))
				continue
			}
			checkVerdict(t, file(twoIssuers, "["+list+"]"), "add "+ofStaff)
			accept(file(twoIssuers, "["+ofStaff+", "+list+"]"))
			accept(file(oneIssuer, "["+list+"]"))
		}
	}
}

func TestFurtherRightsInheritOnlyASingleIssuer(t *testing.T) {
	const admins = "[" + isAdmin + "]"
	for _, c := range []struct{ own, bucket, want string }{
		{"write_claims: " + admins, "", "auth.jwt.write_claims:"},
		{"delete_claims: " + admins, "", "auth.jwt.delete_claims:"},
		{"", originalsFor(admins), "watermarks[0].original_claims:"},
		{"", `hooks: {request: [{when: "claims.role != 'admin'", deny: true}]}`, "request[0].when:"},
		{"", `transforms: {t: {url: "http://t/"}}, hooks: {request: [{when: "!('a' in claims)", transform: t}]}`, "request[0].when:"},
		{"", `hooks: {request: [{rewrite: "claims.sub + '/' + key"}]}`, "request[0].rewrite:"},
		{"", `hooks: {request: [{when: "key == 'me'", redirect: "'/b/' + claims.sub"}]}`, "request[0].redirect:"},
		{"", `hooks: {request: [{if_missing: claims.sub}]}`, "request[0].if_missing:"},
		{"", `hooks: {request: [{when: "claims.role == 'admin'", rewrite: "'full/' + key"}]}`, "request[0].when:"},
	} {
		checkVerdict(t, withTokens(twoIssuers+", claims: ["+ofBoth+"]", c.own, c.bucket), c.want)
		checkVerdict(t, withTokens(twoIssuers+", claims: ["+ofStaff+"]", c.own, c.bucket), "")
	}
	// The admin API ignores jwt.claims.
	checkVerdict(t, withTokens(twoIssuers+", claims: ["+ofStaff+"], admin_claims: "+admins, "", ""), "jwt.admin_claims:")
}

func TestSeveralIssuersLeaveOtherRulesAlone(t *testing.T) {
	for _, c := range [][2]string{
		{"enabled: true", ""},
		{oneIssuer + ", claims: [" + ownFolder + "]", ""},
		{"claims: [" + ofStaff + "], write_claims: [" + isAdmin + "]", ""},
		{"", `hooks: {request: [{when: "claims.iss != 'staff' || claims.role != 'admin'", deny: true}]}`},
		{"", `hooks: {request: [{when: "claims['iss'] != 'staff'", deny: true}, {when: "key == 'a'", deny: true}]}`},
		{"", `hooks: {request: [{when: "claims.iss == 'staff'", rewrite: "claims.sub + '/' + key"}]}`},
		{"", `hooks: {request: [{when: "'sub' in claims", rewrite: "claims.iss + '/' + claims.sub"}]}`},
		{"", `hooks: {response: [{compute: {X-User: claims.sub}}]}`},
	} {
		checkVerdict(t, withTokens(twoIssuers, c[0], c[1]), "")
	}
}

func TestEachConditionWithoutAnIssuerIsNamed(t *testing.T) {
	const admins = "[" + isAdmin + "]"
	text := withTokens(twoIssuers+", admin_claims: "+admins,
		"claims: "+admins+", write_claims: "+admins+", delete_claims: "+admins, originalsFor(admins))
	_, _, err := parse("f", []byte(text), environment(), thisHost)
	if errs, _ := errors.AsType[Errors](err); len(errs) != 5 {
		t.Errorf("got %v, want five errors", err)
	}
}
