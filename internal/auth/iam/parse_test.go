package iam

import (
	"reflect"
	"strings"
	"testing"

	"rookery/internal/auth/authn"
	"rookery/internal/s3api"
	"rookery/internal/testkit"
)

const reads = `"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::b/t/*"`

func policyOf(statements ...string) string {
	return `{"Version": "2012-10-17", "Statement": [{` + strings.Join(statements, "}, {") + `}]}`
}

func withCondition(condition string) string { return policyOf(reads + `, "Condition": ` + condition) }

// refusals has policies with the text that their errors must have.
var refusals = map[string]string{
	"":                             "not valid",
	`[]`:                           "not valid",
	policyOf(reads) + "{}":         "not valid",
	policyOf(reads + ", " + reads): "twice",
	`{}`:                           "Statement",
	`{"Statement": []}`:            "Statement",
	`{"Statement": "a"}`:           "Statement",
	`{"Version": {}}`:              "Version",
	`{"ID": "a", "Statement": []}`: `"ID"`,
	policyOf(reads + `, "NotAction": "s3:*"`):                                                       "NotAction",
	policyOf(reads + `, "NotResource": "*"`):                                                        "NotResource",
	policyOf(reads + `, "Principal": "*"`):                                                          "Principal",
	policyOf(reads + `, "condition": {}`):                                                           `"condition"`,
	policyOf(`"Effect": "deny", "Action": "*", "Resource": "*"`):                                    "Effect",
	policyOf(`"Effect": ["Deny"], "Action": "*", "Resource": "*"`):                                  "Effect",
	policyOf(`"Effect": "Deny", "Action": "kms:*", "Resource": "*"`):                                "kms:*",
	policyOf(`"Effect": "Allow", "Action": ["kms:*", "s3:*"], "Resource": "*"`):                     "kms:*",
	policyOf(`"Effect": "Deny", "Action": "s3:Get[O]bject", "Resource": "*"`):                       "Action",
	policyOf(`"Effect": "Deny", "Action": [], "Resource": "*"`):                                     "Action",
	policyOf(`"Effect": "Deny", "Action": "*"`):                                                     "Resource",
	policyOf(`"Effect": "Deny", "Action": "*", "Resource": "b/*"`):                                  "Resource",
	policyOf(`"Effect": "Deny", "Action": "*", "Resource": "arn:aws:s3:eu-west-1:1:accesspoint/a"`): "Resource",
	policyOf(`"Effect": "Deny", "Action": "*", "Resource": "arn:aws:s3:::b/a?"`):                    "wildcard ?",
	policyOf(`"Effect": "Deny", "Action": "*", "Resource": "arn:aws:s3:::b/${aws:username}"`):       "${aws:username}",
	withCondition(`null`): "Condition",
	withCondition(`{"IpAddress": {"aws:SourceIp": "192.0.2.1"}}`):             "IpAddress",
	withCondition(`{"StringNotLike": {"s3:prefix": "a"}}`):                    "StringNotLike",
	withCondition(`{"StringLike": {"s3:prefix": "a", "s3:max-keys": "1"}}`):   "s3:max-keys",
	withCondition(`{"StringLike": {"s3:delimiter": "", "S3:Delimiter": ""}}`): "once",
	withCondition(`{"StringNotEquals": {"s3:delimiter": "/"}}`):               "StringNotEquals",
	withCondition(`{"StringEqualsIfExists": {"s3:delimiter": "/"}}`):          "StringEqualsIfExists",
	withCondition(`{"ForAllValues:StringLike": {"s3:delimiter": "/"}}`):       "ForAllValues",
	withCondition(`{"Null": {"s3:delimiter": "true"}}`):                       "Null",
	withCondition(`{"StringEquals": {"s3:delimiter": []}}`):                   "missing",
	withCondition(`{"StringEquals": {"s3:delimiter": null}}`):                 "missing",
	withCondition(`{"StringEquals": {}}`):                                     "missing",
	withCondition(`{"StringLike": {"s3:prefix": "a", "S3:Prefix": "b"}}`):     "once",
	withCondition(`{"StringLike": "a"}`):                                      "StringLike",
	withCondition(`{"StringLike": {"s3:prefix": "a?"}}`):                      "wildcard ?",
	withCondition(`{"StringEquals": {"s3:prefix": ["${a}"]}}`):                "variables",
	withCondition(`{"StringEquals": {"s3:prefix": [1]}}`):                     "wrong type",
}

func TestUnknownElementsAreRefusedByName(t *testing.T) {
	for text, want := range refusals {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}

var accepted = []string{
	policyOf(reads),
	`{"Id": "Policy1700000000000", "Statement": {"Sid": "<&>", ` + reads + `}}`,
	"\ufeff" + strings.ReplaceAll(policyOf(reads), ", ", ",\r\n\t"),
	`{"Statement": {"Sid": "a", ` + reads + `, "Condition": {}}}`,
	policyOf(`"Effect": "Allow", "Action": ["S3:geto*", "s3:PutBucketPolicy"], "Resource": ["arn:aws-cn:s3:::b/*"]`),
	policyOf(reads, `"Effect": "Allow", "Action": ["kms:Decrypt"], "Resource": "arn:aws:kms:*:*:key/*",
		"Condition": {"ArnLike": {"kms:ViaService": "s3.*"}}`),
}

func TestSpellingsOfOnePolicy(t *testing.T) {
	for _, text := range accepted {
		p, err := Parse(text)
		if err == nil {
			err = p.Allow(&authn.Request{Bucket: "b", Action: s3api.Read, Name: "t/a"})
		}
		if err != nil {
			t.Errorf("%s: got %v, want t/a to be readable", text, err)
		}
	}
}

func TestTheTextHasNoID(t *testing.T) {
	const want = `{"Statement":{"Action":"*","Effect":"Allow","Resource":"*"}}`
	p, err := Parse(`{"Id": "a", ` + want[1:])
	testkit.Must(t, err)
	if got := p.Text(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// FuzzParse checks that the text in a token has the same meaning as the policy that the client sent.
func FuzzParse(f *testing.F) {
	for text := range refusals {
		f.Add(text)
	}
	for _, text := range accepted {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := Parse(text)
		if err != nil {
			return
		}
		if again, err := Parse(p.Text()); err != nil || !reflect.DeepEqual(again, p) || strings.Contains(p.Text(), "\n") {
			t.Errorf("%q: got %+v and %v from %q, want %+v", text, again, err, p.Text(), p)
		}
	})
}
