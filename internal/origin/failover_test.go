package origin

import (
	"net/http"
	"testing"
	"testing/synctest"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

var never = Failover{Names: func(string) bool { return false }}

func TestOnlyThePrimaryAnswersForANameThatDoesNotFailOver(t *testing.T) {
	for name, change := range map[string]func(*Options){
		"by priority":    nil,
		"a near replica": func(o *Options) { o.Near = o.Replica != "" },
	} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 2, Protection{}, change)
			o.UseFailover(never)
			o.s3[0].Everything(&s3test.Stub{Status: http.StatusInternalServerError})
			ctx, over := testkit.Context(t), object.Attempt{Wait: new(object.Wait)}
			over.Wait.End()
			for range 10 { // the breaker opens on the way
				for _, a := range []object.Attempt{{}, over} {
					_, getErr := o.read(ctx, a)
					_, headErr := o.Head(ctx, o.key, a)
					_, listErr := o.Query(ctx, object.Query{Key: object.Key{Bucket: o.key.Bucket}}, a)
					for _, err := range []error{getErr, headErr, listErr} {
						if failed := asOriginError(err); failed == nil || failed.Status < 500 {
							t.Fatalf("got %v, want the primary's failure", err)
						}
					}
				}
			}
			pinned, err := o.Get(ctx, object.Fetch{Key: o.key, To: 10, IfMatch: s3test.ETag(o.object)}, object.Attempt{})
			if err != nil {
				t.Fatalf("the bytes of a known version: got %v, want them from the replica", err)
			}
			pinned.Body.Close()
		})
	}
}

func TestOneHungRequestLeavesOtherKeysAtThePrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 2, Protection{}, nil)
		defer o.s3[0].Hold("b", "slow", s3test.BeforeHeaders).Open()
		testkit.Must(t, o.readOther(testkit.Context(t), "slow", object.Attempt{}))
		if o.mustRead().Replica {
			t.Error("the replica has answered for another key, want the primary")
		}
	})
}

func TestAPrimaryThatAnswersProbesServesNamesThatDoNotFailOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 2, Protection{}, nil)
		o.UseFailover(never)
		hang(t, o.replicas[0].breaker)
		if o.mustRead().Replica {
			t.Error("the replica has answered, want the primary")
		}
	})
}
