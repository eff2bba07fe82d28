package admin_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"rookery/admin"
)

func TestBucketsThatRefuseMostRequests(t *testing.T) {
	type statuses = map[int]uint64
	of := func(bucket string, responses uint64, errors statuses) admin.BucketResponses {
		return admin.BucketResponses{Bucket: bucket, Responses: responses, Errors: errors}
	}
	lately := func(b admin.BucketResponses, responses, errors uint64) admin.BucketResponses {
		b.LastMinute = &admin.ErrorShare{Responses: responses, Errors: errors}
		return b
	}
	type nodes = []admin.BucketResponses // one for each node
	for name, c := range map[string]struct {
		nodes nodes
		want  []string
		hint  string
	}{
		"too few":       {nodes: nodes{of("a", 19, statuses{403: 19})}},
		"only half":     {nodes: nodes{of("a", 40, statuses{403: 40}), of("a", 40, nil)}},
		"few unrouted":  {nodes: nodes{of("", 30, statuses{405: 30}), of("a", 100, nil)}},
		"most unrouted": {nodes{of("", 30, statuses{405: 30}), of("a", 10, nil)}, []string{" 405 30/40"}, "writes: true"},
		"repaired":      {nodes: nodes{lately(of("a", 100, statuses{403: 90}), 12, 2)}},
		"ended":         {nodes: nodes{lately(of("a", 100, statuses{403: 100}), 0, 0)}},
		"lasting":       {nodes: nodes{lately(of("a", 100, statuses{403: 90}), 3, 2)}, want: []string{"a 403 90/100"}},
		"just begun":    {nodes: nodes{lately(of("a", 900, statuses{403: 30}), 40, 30)}, want: []string{"a 403 30/900"}, hint: "30 of 40"},
		"all nodes together": {
			nodes{of("a", 12, statuses{403: 8, 501: 3}), of("a", 12, statuses{501: 9}), of("busy", 1000, statuses{500: 30})},
			[]string{"a 501 20/24"},
			"passthrough",
		},
	} {
		o := fixture()
		o.Nodes = func(context.Context) []admin.NodeView {
			all := []admin.NodeView{{Reason: "silent"}, {Status: &admin.NodeStatus{}}}
			for _, b := range c.nodes {
				all = append(all, admin.NodeView{Status: &admin.NodeStatus{RecentResponses: nodes{b}}})
			}
			return all
		}
		_, body := request(t, "GET", listen(t, o).URL+"/admin/nodes", "Bearer "+token)
		var v admin.Nodes
		if err := json.Unmarshal([]byte(body), &v); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range v.Refusing {
			got = append(got, fmt.Sprintf("%s %d %d/%d", r.Bucket, r.Status, r.Errors, r.Responses))
		}
		if !slices.Equal(got, c.want) || !strings.Contains(body, c.hint) {
			t.Errorf("%s: got %+v, want %q with %q", name, v.Refusing, c.want, c.hint)
		}
	}
}

func TestARefusingBucketSaysWhoRefuses(t *testing.T) {
	for want, c := range map[string]struct {
		status int
		byS3   admin.S3Denials
		s3     admin.S3Bucket
	}{
		"the nodes refuse these clients":          {status: 403, byS3: admin.S3Denials{Node: 9, Clients: 9}},
		"S3 denies the nodes' own requests":       {status: 403, byS3: admin.S3Denials{Node: 31}}, // counted a moment later
		"S3 refuses the clients' own":             {status: 401, byS3: admin.S3Denials{Node: 1, Clients: 20}},
		"credentials of rook-1 with ExpiredToken": {status: 503, s3: admin.S3Bucket{Bucket: "a", Refused: "ExpiredToken"}},
		"check the nodes' health":                 {status: 503, s3: admin.S3Bucket{Bucket: "other", Refused: "ExpiredToken"}},
	} {
		o := fixture()
		o.Nodes = func(context.Context) []admin.NodeView {
			status := &admin.NodeStatus{S3: []admin.S3Bucket{c.s3}, RecentResponses: []admin.BucketResponses{
				{Bucket: "a", Responses: 30, Errors: map[int]uint64{c.status: 30}, DeniedByS3: c.byS3},
				{Bucket: "other", Responses: 1000, Errors: map[int]uint64{403: 99}, DeniedByS3: admin.S3Denials{Node: 99}},
			}}
			return []admin.NodeView{{Reason: "silent"}, {Member: admin.Member{Name: "rook-1"}, Status: status}}
		}
		if _, body := request(t, "GET", listen(t, o).URL+"/admin/nodes", "Bearer "+token); !strings.Contains(body, want) {
			t.Errorf("got %s, want %q in it", body, want)
		}
	}
}
