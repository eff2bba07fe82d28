package graphql

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"rookery/internal/testkit/web"
)

func TestValidQueriesAreAnswered(t *testing.T) {
	w := start(t, open)
	w.putPicture("a/b")
	w.putPicture("a/c")
	const one, found = `{"objects":{"nodes":[{"key":"a/b"}]}}`, `{"object":{"key":"a/b"}}`
	for query, want := range map[string]string{
		`query q($n: Int! = 1){objects(first:$n){nodes{key}}}`:                           one,
		`query q{objects(first:1){nodes{key}}} query r($k:String!){object(key:$k){key}}`: one,
		`query q{object(key:"a\/b"){key}}`:                                               found,
		`query q($k: String! = "a\/b"){object(key:$k){key}}`:                             found,
		"\ufeffquery q\ufeff{object(key:\"\"\"\n  a/b\n\"\"\"){key}} # \"":               found,
		`query q{object(key:"a\\/b"){key}}`:                                              `{"object":null}`,
		`query q{__schema{description d:description}}`:                                   `{"__schema":{"description":null,"d":null}}`,
		`query q{s:__schema{...{description @skip(if:false)}}}`:                          `{"s":{"description":null}}`,
		`query q{__schema{...f}} fragment f on __Schema{description queryType{name}}`:    `{"description":null,"queryType":{"name":"Query"}}`,
		`query q{__schema{types{name description}}}`:                                     `"description":"A whole number`,
		`query q{__schema{directives{name isRepeatable}}}`:                               `{"name":"skip","isRepeatable":false}`,
		`query q{__type(name:"Time"){specifiedByURL isOneOf}}`:                           `{"specifiedByURL":null,"isOneOf":null}`,
		`query q{__type(name:"__Schema"){fields{name}}}`:                                 `{"name":"description"}`,
		`query q{__type(name:"__DirectiveLocation"){enumValues{name}}}`:                  `"VARIABLE_DEFINITION"`,
		`query q{__type(name:"Pair"){fields(includeDeprecated:null){name}}}`:             `{"name":"value"}`,
		`query q($d:Boolean){__type(name:"Pair"){fields(includeDeprecated:$d){name}}}`:   `{"name":"value"}`,
	} {
		r := w.Do("POST", "/photos?graphql", web.Body(encode(map[string]string{"query": query, "operationName": "q"})))
		if r.Status != http.StatusOK || !strings.Contains(r.Text(), want) || strings.Contains(r.Text(), `"errors"`) {
			t.Errorf("%s: %d with %.300s, want %s", query, r.Status, r.Text(), want)
		}
	}
	w.query(`{object(key:"\/\/"){nothing}}`).RequireStatus(200).RequireInBody(`"line":1,"column":21`)
}

func TestSubscriptionWithANullVariableGetsAnErrorAndNoSlot(t *testing.T) {
	w := start(t, live)
	body := encode(map[string]any{
		"query":     `subscription($s: Boolean = false){changes(prefix:"users/ann/"){id size @include(if:$s)}}`,
		"variables": map[string]any{"s": nil},
	})
	w.Do("POST", "/photos?graphql", web.Body(body), web.Header("Accept", "text/event-stream"), token("ann")).RequireStatus(200).
		RequireInBody("is null", "event: complete")
	var page strings.Builder
	w.Metrics.WritePrometheus(&page)
	expect(t, page.String(), "rookery_event_streams 0\n")

	s, _ := w.dial("https://app.test")
	hello := `{"type":"connection_init","payload":{"authorization":"` + bearer("ann", time.Now().Add(time.Hour)) + `"}}`
	expect(t, s.ask(hello), "connection_ack")
	expect(t, s.ask(`{"type":"subscribe","id":"1","payload":`+body+`}`), `"error"`, "is null")
	expect(t, s.ask(subscribe("2", `subscription($p: String! = """users/ann/"""){changes(prefix:$p, cursors:true){type}}`)), "CURSOR")
}

func TestOwnPageGetsAWebSocketBehindAProxy(t *testing.T) {
	w := start(t, open+"\n    events: true")
	for _, c := range []struct {
		proto, host, origin string
		want                int
	}{
		{"https", "cdn.test", "https://cdn.test", 101},
		{"wss", "cdn.test", "https://cdn.test", 101},
		{"WSS", "cdn.test", "https://cdn.test", 101},
		{"ws", "cdn.test", "http://cdn.test", 101},
		{"", "cdn.test", "https://cdn.test", 101},
		{"http", "cdn.test:8443", "https://cdn.test:8443", 101},
		{"", "cdn.test:443", "https://cdn.test", 101},
		{"", "cdn.test", "https://cdn.test:8443", 403},
		{"", "cdn.test", "https://other.test", 403},
		{"wss", "cdn.test", "http://cdn.test", 403},
		{"wss", "cdn.test", "https://other.test", 403},
	} {
		for _, resource := range []string{"graphql", "events"} {
			options := &websocket.DialOptions{Host: c.host, HTTPHeader: http.Header{"Origin": {c.origin}}}
			if c.proto != "" {
				options.HTTPHeader.Set("X-Forwarded-Proto", c.proto)
			}
			conn, res, err := websocket.Dial(t.Context(), w.URL+"/photos?"+resource, options)
			if err == nil {
				_ = conn.CloseNow()
			}
			if res == nil || res.StatusCode != c.want {
				t.Errorf("%s, %+v: %v", resource, c, err)
			}
		}
	}
}
