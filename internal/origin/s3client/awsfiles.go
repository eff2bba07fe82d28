package s3client

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
)

// awsFiles holds the texts of the two files in ~/.aws.
type awsFiles struct{ config, credentials string }

// readAWSFiles returns the files as they are. A missing file has no settings.
func readAWSFiles(env *config.EnvConfig) awsFiles {
	settings, _ := os.ReadFile(cmp.Or(env.SharedConfigFile, config.DefaultSharedConfigFilename()))
	credentials, _ := os.ReadFile(cmp.Or(env.SharedCredentialsFile, config.DefaultSharedCredentialsFilename()))
	return awsFiles{string(settings), string(credentials)}
}

// quotedName matches a header such as [profile 'my team'], which aws configure writes for a name with a blank.
var quotedName = regexp.MustCompile(`(?m)^([ \t]*\[[ \t]*[\w-]+[ \t]+)(?:"([^"\n]*)"|'([^'\n]*)')`)

// asForCommand returns files in which the SDK finds what the aws command finds in f. The SDK takes quotes for a part of
// a section's name, and prefers a profile's static keys to its SSO.
func (f awsFiles) asForCommand() awsFiles {
	f.config = quotedName.ReplaceAllString(f.config, "$1$2$3")
	hasSSO := map[string]bool{}
	for _, text := range []string{f.config, f.credentials} {
		for section, line := range linesBySection(text) {
			if name, _ := settingOf(line); name == "sso_account_id" || name == "sso_role_name" {
				hasSSO[strings.TrimPrefix(section, "profile ")] = true
			}
		}
	}
	return awsFiles{withoutKeys(f.config, hasSSO), withoutKeys(f.credentials, hasSSO)}
}

// withoutKeys returns a file's text without the static keys of some profiles.
func withoutKeys(text string, profiles map[string]bool) string {
	var kept strings.Builder
	for section, line := range linesBySection(text) {
		name, _ := settingOf(line)
		isKey := name == "aws_access_key_id" || name == "aws_secret_access_key"
		if !isKey || !profiles[strings.TrimPrefix(section, "profile ")] {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

// linesBySection yields each line of a file after the name of its section, such as "profile dev".
func linesBySection(text string) iter.Seq2[string, string] {
	return func(yield func(section, line string) bool) {
		section := ""
		for line := range strings.Lines(text) {
			if header, isHeader := strings.CutPrefix(strings.TrimSpace(line), "["); isHeader {
				header, _, _ = strings.Cut(header, "]")
				section = strings.Join(strings.Fields(header), " ")
			}
			if !yield(section, line) {
				return
			}
		}
	}
}

// settingOf parses a line. name is "" if the line has no setting.
func settingOf(line string) (name, value string) {
	line, _, _ = strings.Cut(strings.TrimSpace(line), " #")
	name, value, isSetting := strings.Cut(line, "=")
	if !isSetting || strings.IndexAny(line, "#;[") == 0 {
		return "", ""
	}
	return strings.ToLower(strings.TrimSpace(name)), strings.Trim(value, " \t\"")
}

// loadAsCommand loads the SDK's configuration with the credentials that the aws command would choose. profileName is
// that of --profile, or "".
func loadAsCommand(ctx context.Context, profileName string, with []loadOption) (aws.Config, error) {
	env, err := config.NewEnvConfig()
	if err != nil {
		return aws.Config{}, err
	}
	original := readAWSFiles(&env)
	files := original.asForCommand()
	// The SDK prefers the environment's web identity to a profile's role, unless it is told to use that profile.
	name := cmp.Or(profileName, env.SharedConfigProfile, "default")
	if !env.Credentials.HasKeys() && files.profile(name).assumesRole() {
		profileName = name
	}
	with = append(slices.Clip(with), config.WithSharedConfigProfile(profileName))
	if files == original {
		return config.LoadDefaultConfig(ctx, with...)
	}
	var paths []string
	for _, text := range []string{files.config, files.credentials} {
		path, closePipe, err := pipeWith(text)
		if err != nil {
			return aws.Config{}, fmt.Errorf("pass the profiles to the SDK: %w", err)
		}
		defer closePipe()
		paths = append(paths, path)
	}
	with = append(with, config.WithSharedConfigFiles(paths[:1]), config.WithSharedCredentialsFiles(paths[1:]))
	return config.LoadDefaultConfig(ctx, with...)
}

// pipeWith returns a path from which text can be read once. The SDK reads profiles only from paths, and a temporary
// file would put secrets on a disk.
func pipeWith(text string) (path string, closePipe func(), err error) {
	r, w, err := os.Pipe()
	if err != nil {
		return "", nil, err
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		defer w.Close()
		_, _ = w.WriteString(text) // fails only if the SDK has stopped reading
	}()
	closePipe = func() { r.Close(); <-written }
	path = fmt.Sprintf("/dev/fd/%d", r.Fd())
	if _, err := os.Stat(path); err != nil { // the SDK would ignore a missing file
		closePipe()
		return "", nil, err
	}
	return path, closePipe, nil
}
