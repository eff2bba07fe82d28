package admin_test

import (
	"context"
	"testing"

	"rookery/admin"
)

func TestATimeoutHasPlainWords(t *testing.T) {
	o := fixture()
	o.Folder = func(context.Context, admin.FolderQuery) (admin.Folder, error) {
		return admin.Folder{}, context.DeadlineExceeded
	}
	res, body := request(t, "GET", listen(t, o).URL+"/admin/objects?bucket=public", "Bearer "+token)
	checkFailure(t, res, body, 502, "unavailable", "at S3: no response in time")
}
