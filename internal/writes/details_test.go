package writes

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
)

// withEvents gives the Writer events in all buckets. It returns a function that returns the details of the purges in
// the bucket "twin" since its last call.
func withEvents(made *Writer, sameS3 bool) (taken func() []purge.Details) {
	got := make(chan purge.Details, 100)
	commit := made.o.Purge
	made.o.ReliesOnPurges = onlyIn("neither") // so that no purge goes through the register
	made.o.Events = &Events{
		Wanted: func(string) bool { return true },
		SameS3: func(written, twin string) bool { return sameS3 || written == twin },
		Origin: func(string) uint64 { return 0 },
		SizeOf: func(_ context.Context, _ object.Key, etag string) (int64, bool) { return 77, etag == "doc" },
	}
	made.o.Purge = func(ctx context.Context, orders []purge.Order, wait time.Duration) ([]*council.Report, error) {
		for _, o := range orders {
			for i, s := range o.Scopes {
				if s.Bucket == "twin" && !o.Soft { // a soft purge gives no event
					got <- o.DetailsOf(i)
				}
			}
		}
		return commit(ctx, orders, wait)
	}
	return func() (all []purge.Details) {
		for len(got) > 0 {
			all = append(all, <-got)
		}
		return all
	}
}

func TestDetailsOfWrites(t *testing.T) {
	const result = `<Result><ETag>&quot;doc&quot;</ETag></Result>`
	put := purge.Details{Cause: purge.Created, HasSize: true, Size: 5, ETag: "head", Version: "v"}
	asked := purge.Details{Cause: purge.Created, HasSize: true, Size: 77, ETag: "doc", Version: "v"}
	changed := purge.Details{Version: "v"}
	chunked := []object.Field{
		{Name: "X-Amz-Content-Sha256", Value: "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"}, {Name: "X-Amz-Decoded-Content-Length", Value: "5"},
	}
	signed := object.Write{Method: "PUT", Query: "x-id=PutObject&X-Amz-Date=1", Length: 99, Header: chunked, Signed: &object.Signed{}}
	bubble(t, func(t *testing.T, w *world) {
		made := w.start()
		taken := withEvents(made, true)
		for name, c := range map[string]struct {
			write    object.Write
			document string
			want     purge.Details
		}{
			"put":     {object.Write{Method: "PUT", Length: 5}, "", put},
			"chunked": {signed, "", put},
			"copy":    {object.Write{Method: "PUT", Source: &object.Key{}}, result, asked},
			"parts":   {object.Write{Method: "POST", Query: "uploadId=1", Length: 5}, result, asked},
			"no etag": {object.Write{Method: "POST", Query: "uploadId=1"}, "<Result/>", changed},
			"tags":    {object.Write{Method: "PUT", Query: "tagging="}, "", changed},
			"unknown": {object.Write{Method: "PUT", Query: "a&b"}, "", changed},
			"delete":  {object.Write{Method: "DELETE"}, "", purge.Details{Cause: purge.Removed, Version: "v"}},
			"version": {object.Write{Method: "DELETE", Query: "versionId=v"}, "", changed},
		} {
			made.o.Send = func(context.Context, *object.Write) (*object.Written, error) {
				header := []object.Field{{Name: "Etag", Value: `"head"`}, {Name: "X-Amz-Version-Id", Value: "v"}}
				return &object.Written{Status: 200, Header: header, Document: []byte(c.document)}, nil
			}
			c.write.Key, c.write.Changes = req.Key, req.Changes
			_, err := made.Write(t.Context(), &c.write)
			if got := taken(); err != nil || !slices.Equal(got, []purge.Details{c.want}) {
				t.Errorf("%s: %+v, %v; want %+v", name, got, err, c.want)
			}
		}
	})
}

func TestDetailsOfDeleteObjects(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		made := w.start()
		taken := withEvents(made, true)
		w.document = `<DeleteResult><Deleted><Key>marked</Key><DeleteMarkerVersionId>m</DeleteMarkerVersionId></Deleted>
			<Error><Key>denied</Key><Code>AccessDenied</Code></Error>
			<Error><Key>unsure</Key><Code>InternalError</Code></Error></DeleteResult>`
		write := &object.Write{Key: object.Key{Bucket: "b"}, Method: "POST", Deletes: &object.Deletes{Objects: []object.Deleted{
			{Key: "quiet"}, {Key: "marked"}, {Key: "denied"}, {Key: "unsure"}, {Key: "version", VersionID: "v"},
		}}}
		for _, o := range write.Deletes.Objects {
			write.Changes = append(write.Changes, o.Key)
		}
		_, err := made.Write(t.Context(), write)
		want := []purge.Details{{Cause: purge.Removed}, {Cause: purge.Removed, Version: "m"}, {}, {}}
		if got := taken(); err != nil || !slices.Equal(got, want) {
			t.Errorf("%+v, %v; want %+v", got, err, want)
		}
	})
}

func TestUncertainWriteHasNoDetails(t *testing.T) {
	for sameS3, want := range map[bool]purge.Details{true: {}, false: {Cause: purge.Quiet}} {
		bubble(t, func(t *testing.T, w *world) {
			made := w.start()
			taken := withEvents(made, sameS3)
			w.s3 = func() error { return errors.New("no response") }
			_, _ = made.Write(t.Context(), req)
			w.pass(time.Hour)
			if got := taken(); !slices.Equal(got, slices.Repeat([]purge.Details{want}, 1+len(council.LateWrites))) {
				t.Errorf("the twin is at the same S3: %v; details %+v", sameS3, got)
			}
		})
	}
}

func TestWriteKeepsTheOriginThatItWasSentTo(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		made := w.start()
		taken, origin := withEvents(made, true), uint64(1)
		made.o.Events.Origin = func(string) uint64 { return origin }
		w.s3 = func() error { origin = 2; return nil } // a reload
		for _, want := range []uint64{1, 2} {
			_, err := made.Write(t.Context(), req)
			if got := taken(); err != nil || len(got) != 1 || got[0].Origin != want {
				t.Errorf("%+v, %v; want the origin %d", got, err, want)
			}
		}
	})
}
