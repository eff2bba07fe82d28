package inprocess

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// answersAlone repeats a request until node i answers it without another node. The response must have a status.
func (a application) answersAlone(i int, method, key string, status int) {
	a.T.Helper()
	testkit.Until(a.T, fmt.Sprintf("rook-%d answers %s %s itself", i, method, key), func() bool {
		before := a.asked(i)
		a.call(i, method, "b/"+key, nil).RequireStatus(status)
		return a.asked(i) == before
	})
}

func TestHotHeadsAndAbsencesEndLikeOtherCopies(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := newApplication(t, 3, "cache: {client_cache_control: true, freshness: {negative_404: 1h, on_head: never}}", nil)
	const size = 777
	for name, create := range map[string]func(key string, owner int) (header []string){
		"write": func(key string, owner int) []string {
			a.upload(owner, "b/"+key, 2, size)
			return nil
		},
		"purge": func(key string, owner int) []string {
			a.put(key, size, s3test.Meta{})
			a.purged(owner, fmt.Sprintf(`"key": %q`, key))
			return nil
		},
		"list": func(key string, owner int) []string {
			a.put(key, size, s3test.Meta{})
			a.listEverywhere(owner)
			return nil
		},
		"no-cache": func(key string, _ int) []string {
			a.put(key, size, s3test.Meta{})
			return []string{"Cache-Control", "no-cache"}
		},
	} {
		for _, before := range []int{http.StatusOK, http.StatusNotFound} {
			key := fmt.Sprint(name, before)
			if before == http.StatusOK {
				a.put(key, 1, s3test.Meta{})
			}
			owner, others := a.owner(key, 0)
			a.answersAlone(others[0], http.MethodHead, key, before)
			for _, header := range [][]string{create(key, owner), nil} {
				response := a.call(others[0], http.MethodHead, "b/"+key, nil, header...)
				if got := response.Header.Get("Content-Length"); response.Status != http.StatusOK || got != strconv.Itoa(size) {
					t.Errorf("after a %d and a %s, got %d with %s bytes, want %d bytes", before, name, response.Status, got, size)
				}
			}
		}
	}
}

func TestAHotHeadIsStillConfirmed(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := newApplication(t, 3, "", nil)
	a.put("partial", 1, s3test.Meta{})
	_, others := a.owner("partial", 0)
	a.answersAlone(others[0], http.MethodHead, "partial", http.StatusOK)
	a.S3.Delete(bucket, "partial")
	a.awaitAge(pastMaxAge)
	if response := a.call(others[0], http.MethodHead, "b/partial", nil); response.Status != http.StatusNotFound {
		t.Errorf("got %d for a deleted object whose bytes are not cached, want 404", response.Status)
	}

	a.put("empty", 0, s3test.Meta{})
	_, others = a.owner("empty", 0)
	a.answersAlone(others[0], http.MethodGet, "empty", http.StatusOK)

	owner, others := a.owner("whole", 0)
	a.download(owner, a.put("whole", 1, s3test.Meta{}))
	a.awaitAge(pastMaxAge)
	a.answersAlone(others[0], http.MethodHead, "whole", http.StatusOK)
	a.requests("whole", 0, 1)
}

func TestAHotAbsenceEndsWithItsLifetimeAtTheOwner(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := newApplication(t, 3, "cache: {freshness: {negative_404: 2s}}", nil)
	_, others := a.owner("k", 0)
	a.answersAlone(others[0], http.MethodGet, "k", http.StatusNotFound)
	o := a.put("k", 1, s3test.Meta{})
	a.awaitAge(2 * pastMaxAge)
	a.download(others[0], o)
}
