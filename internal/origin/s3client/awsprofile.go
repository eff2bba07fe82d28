package s3client

import (
	"cmp"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
)

// profile holds the settings of a profile in ~/.aws. The SDK's parser does not return nested ones, which have names
// such as "s3.addressing_style" here.
type profile map[string]string

// profile returns a profile from both files, together with the section "services" that it names.
func (f awsFiles) profile(name string) profile {
	p := profile{}
	if name == "default" {
		p.read(f.config, name)
	}
	p.read(f.config, "profile "+name)
	p.read(f.credentials, name)
	p.read(f.config, "services "+p["services"])
	return p
}

// read adds the settings of a file's section. A setting is nested if it is indented below one without a value.
func (p profile) read(text, section string) {
	parent, parentIndent := "", 0
	for current, line := range linesBySection(text) {
		indent := len(line) - len(strings.TrimLeft(line, " \t"))
		switch name, value := settingOf(line); {
		case current != section:
			parent = ""
		case name == "":
			continue
		case parent != "" && indent > parentIndent:
			p[parent+"."+name] = value
		case value == "":
			parent, parentIndent = name, indent
		default:
			p[name], parent = value, ""
		}
	}
}

// assumesRole reports whether the profile assumes a role with other credentials, and not with a web identity.
func (p profile) assumesRole() bool {
	return p["role_arn"] != "" && cmp.Or(p["source_profile"], p["credential_source"]) != ""
}

// endpoint returns the URL of S3 in the order of precedence of AWS's tools, or "" for AWS.
func (p profile) endpoint(env *config.EnvConfig) string {
	isIgnored := strings.EqualFold(p["ignore_configured_endpoint_urls"], "true")
	if aws.ToBool(cmp.Or(env.IgnoreConfiguredEndpoints, &isIgnored)) {
		return ""
	}
	return cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), env.BaseEndpoint, p["s3.endpoint_url"], p["endpoint_url"])
}
