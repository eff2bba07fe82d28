package clients

import (
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit/stores"
)

// TestProgramsWithCredentialsOfS3 changes files in a bucket whose requests S3 authorizes. Each program signs for
// S3 in its own way, including signed chunks and trailing checksums, and S3 must accept what the nodes forward.
func TestProgramsWithCredentialsOfS3(t *testing.T) {
	const owned = "owned"
	w := newWorld(t,
		"  - {name: "+owned+", writes: true, s3: {bucket: "+owned+
			", %[1]s}, auth: {enabled: true, s3: {enabled: true, hosts: [127.0.0.1, "+domain+"]}}}\n")
	stores.CreateBucket(t, sdk(t, w.direct, nil), owned)
	for _, c := range append(clients(w.tools), javaScript(t)) {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			for _, s := range writingStories(c.name) {
				for i := range s.commands {
					s.commands[i] = slices.Clone(s.commands[i])
					for k, arg := range s.commands[i] {
						s.commands[i][k] = strings.ReplaceAll(arg, written, owned)
					}
				}
				c.leavesSameFiles(t, s, w.direct, []target{w.nodes[0], w.nodes[secured]}, keysOfS3)
			}
		})
	}
}
