package yatagarasu

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"rookery/admin"
)

// reload answers POST /admin/reload.
func (f *Facade) reload(w http.ResponseWriter, r *http.Request) {
	a := f.callAdmin(r, http.MethodPost, "/admin/reload", nil, nil)
	if a.status == http.StatusUnprocessableEntity { // the file is refused
		a.fail(w, http.StatusBadRequest, fields{"message": "Configuration reload failed", "error": a.message()})
		return
	}
	var done admin.Reloaded
	if a.read(w, &done) {
		f.succeed(w, fields{"message": "Configuration reloaded successfully", "config_generation": done.Generation})
	}
}

// purgeAll answers POST /admin/cache/purge. Yatagarasu expected no body. Rookery's own form of the request
// works too, so that its scope is never ignored.
func (f *Facade) purgeAll(w http.ResponseWriter, r *http.Request) {
	body := &translatedBody{w: w, body: r.Body, translate: func(body []byte) []byte {
		if text := strings.TrimSpace(string(body)); text != "" && text != "{}" {
			return body
		}
		return []byte(`{"all": true, "wait": "` + purgeWait + `"}`)
	}}
	f.answerPurge(w, f.callAdmin(r, http.MethodPost, "/admin/cache/purge", nil, body),
		fields{"message": "Cache purged successfully"})
}

// purgeWait is how long a client waits until no node serves the old objects.
const purgeWait = "10s"

// purge answers POST /admin/cache/purge/{bucket} and …/{bucket}/{key…}.
func (f *Facade) purge(w http.ResponseWriter, r *http.Request) {
	bucket, key, isObject := strings.Cut(strings.TrimPrefix(r.URL.Path, "/admin/cache/purge/"), "/")
	done := fields{"message": "Purged the bucket's cache entries", "bucket": bucket}
	if isObject {
		done = fields{"message": "Cache entry purged", "bucket": bucket, "path": "/" + key, "deleted": true}
	}
	f.answerPurge(w, f.callAdmin(r, http.MethodPost, r.URL.Path, url.Values{"wait": {purgeWait}}, nil), done)
}

// answerPurge answers with done if no node serves the old objects any more.
func (f *Facade) answerPurge(w http.ResponseWriter, a *reply, done fields) {
	var report admin.Purge
	if !a.read(w, &report) {
		return
	}
	if !report.Complete {
		write(w, http.StatusAccepted, fields{
			"status": "pending", "message": fmt.Sprintf("The purge waits for %d nodes",
				len(report.Pending)), "id": report.ID,
		})
		return
	}
	f.succeed(w, done)
}

// stats answers GET /admin/cache/stats.
func (f *Facade) stats(w http.ResponseWriter, r *http.Request) {
	var s admin.Stats
	if !f.callAdmin(r, http.MethodGet, "/admin/cache/stats", nil, nil).read(w, &s) {
		return
	}
	data := lookups(&s.Reads)
	data["evictions"] = s.Disk.Evictions
	data["current_size_bytes"] = s.Hot.UsedBytes + s.Disk.UsedBytes
	data["max_size_bytes"] = s.Hot.CapacityBytes + s.Disk.CapacityBytes
	data["current_item_count"] = s.Hot.Entries
	f.succeed(w, fields{"data": data})
}

// lookups returns the hits and misses of all tiers together.
func lookups(r *admin.Reads) fields {
	hits, misses := r.Hot.Hits+r.Disk.Hits+r.Peer.Hits+r.Redis.Hits, r.Disk.Misses-r.Redis.Hits-r.Bypassed
	rate := 0.0
	if hits+misses > 0 {
		rate = float64(hits) / float64(hits+misses)
	}
	return fields{"hits": hits, "misses": misses, "hit_rate": fmt.Sprintf("%.4f", rate)}
}

// bucketStats answers GET /admin/cache/stats/{bucket}.
func (f *Facade) bucketStats(w http.ResponseWriter, r *http.Request) {
	var s admin.BucketStats
	if f.callAdmin(r, http.MethodGet, r.URL.Path, nil, nil).read(w, &s) {
		f.succeed(w, fields{"bucket": s.Bucket, "data": lookups(&s.Reads)})
	}
}

// info answers GET /admin/cache/info?key=bucket:name.
func (f *Facade) info(w http.ResponseWriter, r *http.Request) {
	key := r.URL.Query().Get("key")
	var v admin.Info
	if !f.callAdmin(r, http.MethodGet, "/admin/cache/info", url.Values{"key": {key}}, nil).read(w, &v) {
		return
	}
	bucket, name, _ := strings.Cut(v.Key, ":")
	data := fields{
		"bucket": bucket, "object_key": name,
		"content_type": http.Header(v.Headers).Get("Content-Type"), "content_length": v.SizeBytes,
		"etag": v.ETag, "last_modified": nil, "created_at": v.Validated.Unix(),
		"expires_at": f.Now().Unix() + v.TTLSeconds,
	}
	if v.LastModified != nil {
		data["last_modified"] = v.LastModified.Format(http.TimeFormat)
	}
	f.succeed(w, fields{"key": key, "data": data})
}
