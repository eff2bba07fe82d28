package observe

import (
	"cmp"
	"time"

	"rookery/internal/obs/tail"
	"rookery/internal/serve"
)

// Tail returns the observer that gives requests to their viewers.
func Tail(watches *tail.Watches) serve.Observer {
	return observerFunc(func(e *serve.Event) {
		if watches.IsWatched() && !e.IsProbe {
			watches.Add(lineOf(e))
		}
	})
}

func lineOf(e *serve.Event) *tail.Line {
	l := &tail.Line{
		Time: e.Started.Add(e.Took + e.Streamed).UTC(), RequestID: e.RequestID, Method: e.Method, Bucket: e.Bucket,
		Key: cmp.Or(e.Key.Name, e.Name), Range: e.Range, Remote: e.Remote, Status: e.Status, Bytes: e.Sent,
		NeededS3: neededS3(e), Reason: reasonOf(e), Error: e.Failure, S3Error: errorOfS3(e),
		Duration: milliseconds(e.Took), IsList: isList(e.Kind),
	}
	l.Client, l.Issuer = e.Client()
	l.Session = e.Who.SessionName()
	if e.Bucket == "" {
		l.Path = e.Path
	}
	if e.Cached {
		l.Source, l.Outcome, l.Owner = e.Source.String(), e.Outcome.String(), e.Owner
	}
	if e.Timing != nil {
		l.Phases = phasesOf(e)
	}
	return l
}

// phasesOf divides the time of a request that has a Timing.
func phasesOf(e *serve.Event) tail.Phases {
	t, end := e.Timing, e.Started.Add(e.Took)
	took := func(d time.Duration) float64 { return milliseconds(max(0, d)) }
	if t.Authorised.IsZero() && !e.Answered.IsZero() { // a write, or another request that was passed on
		return tail.Phases{S3: took(e.Answered.Sub(e.Started)), Send: took(end.Sub(e.Answered))}
	}
	authorised := cmp.Or(t.Authorised, end)
	answered := cmp.Or(e.Answered, authorised)
	return tail.Phases{
		Auth: took(authorised.Sub(e.Started)), Lookup: took(answered.Sub(authorised) - t.Slot - t.S3 - t.Peer),
		Slot: took(t.Slot), Peer: took(t.Peer), S3: took(t.S3),
		Body: took(t.Body), Send: took(end.Sub(answered) - t.Body),
	}
}
