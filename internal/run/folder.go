package run

import (
	"context"
	"io"

	"rookery/admin"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// folder requests a page of a folder from S3, even if lists are cached, because objects may be new.
func (n *Node) folder(ctx context.Context, f admin.FolderQuery) (v admin.Folder, err error) {
	q := object.Query{
		Operation: object.ListObjectsV2, Key: object.Key{Bucket: f.Bucket},
		List: object.List{Prefix: f.Prefix, Delimiter: "/", Token: f.Page, MaxKeys: f.Limit},
	}
	a, err := n.node.OwnQuery(ctx, q, &object.CacheControl{
		NoCache: true, NoStore: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit,
	})
	if err != nil {
		return v, err
	}
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	if err != nil {
		return v, err
	}
	objects, next, err := s3client.ParseList(string(text))
	if err != nil {
		return v, err
	}
	for _, o := range objects {
		v.Objects = append(v.Objects, admin.FolderObject{Name: o.Name, SizeBytes: o.Size})
	}
	v.Next = next
	v.Folders, err = s3client.ParseFolders(string(text))
	return v, err
}
