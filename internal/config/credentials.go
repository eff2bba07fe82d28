package config

import (
	"fmt"
	"strings"

	"rookery/internal/lib/savedtext"
)

// credentialKeys are the keys that are read from a shared credentials file of AWS.
var credentialKeys = []string{"aws_access_key_id", "aws_secret_access_key", "aws_session_token"}

// credentialsFile declares a file with credentials, which sets both keys.
func credentialsFile(to *CredentialsFile, accessKey, secretKey *Secret) value {
	v := text(&to.Path, filePath, "")
	readPath := v.read
	v.field = to
	v.read = func(s *section, key string) {
		readPath(s, key)
		if to.Path != "" {
			s.readSecret(key, to.Path, func(file secretFile) string { return to.fill(file, accessKey, secretKey) })
		}
	}
	return v
}

// fill sets the credentials from the text of a shared credentials file. The SDK's own
// parser reads neither UTF-16 nor a byte order mark, and skips lines that it cannot read.
func (f *CredentialsFile) fill(file secretFile, accessKey, secretKey *Secret) (problem string) {
	profiles, problem := parseCredentials(file.text)
	if problem != "" {
		return problem
	}
	profile, ok := profiles["default"]
	if !ok && len(profiles) == 1 {
		for _, profile = range profiles {
			ok = true
		}
	}
	if !ok && len(profiles) > 0 {
		return "has several profiles, but not [default]"
	}
	for _, name := range credentialKeys[:2] {
		if profile[name] == "" {
			return "has no " + name
		}
	}
	*accessKey, *secretKey, f.SessionToken = Secret(profile[credentialKeys[0]]),
		Secret(profile[credentialKeys[1]]), Secret(profile[credentialKeys[2]])
	return ""
}

// parseCredentials returns the keys of each profile. Lines before the first profile belong to default.
func parseCredentials(text string) (profiles map[string]map[string]string, problem string) {
	profiles = map[string]map[string]string{}
	name, number := "default", 0
	for line := range strings.Lines(savedtext.Text([]byte(text))) {
		number++
		line = withoutComment(line)
		if line == "" {
			continue
		}
		if section, ok := strings.CutPrefix(line, "["); ok {
			if section, ok = strings.CutSuffix(section, "]"); !ok {
				return nil, fmt.Sprintf("line %d: want a ] at the end", number)
			}
			name = strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(section), "profile "))
		}
		if profiles[name] == nil {
			profiles[name] = map[string]string{}
		}
		if line[0] == '[' {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, fmt.Sprintf("line %d: want name = value", number)
		}
		profiles[name][strings.ToLower(strings.TrimSpace(key))] = unquote(strings.TrimSpace(value))
	}
	return profiles, ""
}

// withoutComment removes blanks and a comment, which begins the line or follows a blank.
func withoutComment(line string) string {
	line = strings.TrimSpace(line)
	for i, r := range line {
		if (r == '#' || r == ';') && (i == 0 || line[i-1] == ' ' || line[i-1] == '\t') {
			return strings.TrimSpace(line[:i])
		}
	}
	return line
}

func unquote(text string) string {
	if n := len(text); n >= 2 && text[0] == text[n-1] && (text[0] == '"' || text[0] == '\'') {
		return text[1 : n-1]
	}
	return text
}
