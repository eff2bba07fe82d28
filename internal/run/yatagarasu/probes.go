package yatagarasu

import "net/http"

// health answers GET /health.
func (f *Facade) health(w http.ResponseWriter, _ *http.Request) {
	write(w, http.StatusOK,
		fields{"status": "healthy", "uptime_seconds": int64(f.Now().Sub(f.started).Seconds()), "version": f.Version})
}

// ready answers GET /ready. The node is ready while S3 fails, since it serves cached objects.
func (f *Facade) ready(w http.ResponseWriter, _ *http.Request) {
	backends := fields{}
	for _, b := range f.Buckets() {
		status := "ready"
		if !b.Healthy {
			status = "unavailable"
		}
		backends[b.Name] = fields{"status": status}
	}
	status, text := http.StatusOK, "ready"
	if !f.Ready() {
		status, text = http.StatusServiceUnavailable, "unavailable"
	}
	write(w, status, fields{"status": text, "backends": backends})
}
