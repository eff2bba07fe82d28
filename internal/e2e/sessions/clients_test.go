package sessions

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
)

// mc has the variables of docs/features/sessions.md. It refuses the name "ml" as too short, so it reads the bucket "lake".
func mc(t *testing.T, n *node, tokenFile string) reader {
	program := testkit.Env(t, "ROOKERY_SESSIONS_MC", "test-sessions")
	s := usual()
	s.more = "  - {name: lake, s3: {bucket: ml, region: us-east-1, anonymous: true, endpoint: " + n.S3.URL + "}, " + ownFolder + "}"
	n.reload(s)
	return func(name string) string {
		cmd := exec.CommandContext(t.Context(), program, "cat", "rookery/lake/"+name)
		cmd.Env = []string{
			"HOME=" + n.Dir, "PATH=" + os.Getenv("PATH"), "MC_HOST_rookery=" + n.URL,
			"MC_STS_ENDPOINT_rookery=" + n.URL, "MC_WEB_IDENTITY_TOKEN_FILE_rookery=" + tokenFile,
		}
		text, _ := cmd.CombinedOutput() // the text has the error
		return strings.TrimSpace(string(text))
	}
}

func TestClientsReadWithTheSessionOfAMemberOf200Groups(t *testing.T) {
	withVariables := func(start sdk, route string) func(*testing.T, *node, string) reader {
		return func(t *testing.T, n *node, tokenFile string) reader {
			return start(t, environment(n, route, n.URL, tokenFile))
		}
	}
	for name, client := range map[string]func(t *testing.T, n *node, tokenFile string) reader{
		"go": withVariables(goSDK, "root"), "boto3": withVariables(python("boto3"), "root"),
		"pyarrow": withVariables(python("pyarrow"), "credentials"), "deltalake": withVariables(python("deltalake"), "sts"), "mc": mc,
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t, usual())
			file := filepath.Join(n.Dir, "token")
			testkit.Must(t, os.WriteFile(file, []byte(token(t, "ann", "groups", authtest.Groups(200))), 0o600))
			read := client(t, n, file)
			if own, other := read("ann/a"), read("bob/a"); own != "ann/a" || other == "bob/a" {
				t.Errorf("got %q and %q, want ann/a and an error", own, other)
			}
		})
	}
}
