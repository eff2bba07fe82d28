package config

import (
	"slices"

	"rookery/internal/object"
)

// StoreViews returns the views with their stores.
func (c *Config) StoreViews() (all object.StoreViews) {
	for i := range c.Buckets {
		b := &c.Buckets[i]
		if !b.isOfS3() {
			continue
		}
		for _, at := range b.S3.locations() {
			all = append(all, object.StoreView{
				View:  object.View{Name: b.Name, Bucket: at.Bucket, Prefix: b.S3.Prefix},
				Store: at.Store(), Origin: b.OriginID(),
			})
		}
	}
	return all
}

// warnNotifications warns of settings with which notifications give streams no names. buckets are the sections of
// c.Buckets.
func warnNotifications(events *section, buckets []*section, c *Config) {
	if !c.HasEvents() {
		return
	}
	places := c.StoreViews()
	warnUnknown := func(s *section, endpoint string) {
		sender := places.Sender(endpoint)
		isThere := func(p object.StoreView) bool { return p.Store == sender }
		if endpoint != "" && !slices.ContainsFunc(places, isThere) {
			s.doc.warn(s.where("endpoint"), "%s: no bucket is at %s, so its notifications give streams a reset "+
				"without keys: write it as in the buckets' s3.endpoint", s.key("endpoint"), endpoint)
		}
	}
	warnUnknown(events.section("webhook"), c.Events.WebhookEndpoint)
	for i, s := range events.list("sqs") {
		warnUnknown(s, c.Events.Queues[i].Endpoint)
	}
	missing := c.Events.missingEndpoint()
	for i, s := range buckets {
		if b := &c.Buckets[i]; b.Events && missing != "" && places.IsAmbiguous(b.Name) {
			s.doc.warn(s.where("events"), "%s: a notification names only a bucket, and several endpoints "+
				"could be meant, so the streams of %q get a reset without keys: name the sender in %s",
				s.key("events"), b.Name, missing)
		}
	}
}

// missingEndpoint returns the key that should name a sender of notifications; "" if there is none. The webhook is
// always open, so it counts only in a file without queues.
func (e *Events) missingEndpoint() string {
	switch {
	case slices.ContainsFunc(e.Queues, func(q Queue) bool { return q.Endpoint == "" }):
		return "events.sqs[].endpoint"
	case len(e.Queues) == 0 && e.WebhookEndpoint == "":
		return "events.webhook.endpoint"
	}
	return ""
}
