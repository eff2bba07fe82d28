package clients

import (
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"rookery/internal/testkit"
)

// TestPartOfABucket changes objects of a bucket with a prefix. Another bucket shows the same objects, and both see each
// other's writes at once.
func TestPartOfABucket(t *testing.T) {
	w := newWorld(t)
	all := make([]*s3.Client, len(w.nodes))
	for i, node := range w.nodes {
		node.keys = keysOfWriters
		all[i] = sdk(t, node, nil)
	}
	inPart, inWhole := writer{t, all[0], all, part}, writer{t, all[1], all, written}
	inPart.upload()
	inPart.copyAndDelete()
	inPart.conditions()
	for _, body := range []string{"one", "two", "three"} {
		inPart.put("shared/x", []byte(body))
		inWhole.sees(partPrefix+"shared/x", []byte(body))
		inWhole.put(partPrefix+"shared/x", []byte(body+" by the other"))
		inPart.sees("shared/x", []byte(body+" by the other"))
	}
	inWhole.put("outside", []byte("hidden"))
	inPart.sees("outside", nil)

	direct := sdk(t, w.direct, nil)
	for _, in := range []s3.ListObjectsV2Input{
		{}, {Delimiter: aws.String("/")}, {Prefix: aws.String("shared/")}, {StartAfter: aws.String("in parts")}, {MaxKeys: aws.Int32(1)},
	} {
		in.Bucket = aws.String(part)
		ours := listed(t, all[2], in)
		in.Bucket, in.Prefix = aws.String(written), aws.String(partPrefix+aws.ToString(in.Prefix))
		if in.StartAfter != nil {
			in.StartAfter = aws.String(partPrefix + *in.StartAfter)
		}
		straight := listed(t, direct, in)
		for i := range straight {
			straight[i] = strings.TrimPrefix(straight[i], partPrefix)
		}
		if len(ours) == 0 || !slices.Equal(ours, straight) {
			t.Errorf("%+v: %q, straight from S3 %q", in, ours, straight)
		}
	}
	versions, err := all[0].ListObjectVersions(testkit.Context(t), &s3.ListObjectVersionsInput{Bucket: aws.String(part)})
	if err != nil || !slices.ContainsFunc(versions.Versions, func(v types.ObjectVersion) bool { return *v.Key == "shared/x" }) {
		t.Errorf("versions: %+v %v", versions, err)
	}
}

// listed returns the names and common prefixes on all pages of a list.
func listed(t *testing.T, client *s3.Client, in s3.ListObjectsV2Input) (names []string) {
	t.Helper()
	for pages := s3.NewListObjectsV2Paginator(client, &in); pages.HasMorePages(); {
		page, err := pages.NextPage(testkit.Context(t))
		testkit.Must(t, err)
		for _, o := range page.Contents {
			names = append(names, *o.Key)
		}
		for _, p := range page.CommonPrefixes {
			names = append(names, *p.Prefix)
		}
	}
	return names
}
