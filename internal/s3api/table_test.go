package s3api

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The SDK's operations contain S3's sub-resources in their URIs. An unknown one would be ignored
// like other parameters, and answered with the object's bytes.
func TestAllSubResourcesOfTheSDKAreKnown(t *testing.T) {
	sdk, err := exec.CommandContext(t.Context(), "go", "list", "-f", "{{.Dir}}", "github.com/aws/aws-sdk-go-v2/service/s3").Output()
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(sdk)), "schemas", "schemas.go"))
	if err != nil {
		t.Fatal(err)
	}
	uris := regexp.MustCompile(`URI: +"[^"?]*\?([^"]*)"`).FindAllStringSubmatch(string(source), -1)
	if len(uris) < 90 {
		t.Fatalf("%d URIs with a query: the format in the SDK has changed", len(uris))
	}
	for _, uri := range uris {
		for name := range strings.SplitSeq(uri[1], "&") {
			if !strings.Contains(name, "=") && !(Parameter{Name: name}).selectsOperation() {
				t.Errorf("?%s is an operation of its own", name)
			}
		}
	}
}
