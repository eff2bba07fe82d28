package config

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
)

const (
	sessionSecret = "the-secret-of-sessions-with-32-bytes"
	sessionTokens = "jwt: {enabled: true, algorithm: HS256, secret: " + longSecret + ", audience: rookery}\n"
	sessionKeys   = "sessions: {keys: [{id: k1, secret: " + sessionSecret + "}]}\n"
)

func withAuth(keys string) string {
	return "buckets: [{name: b, s3: {bucket: b}, cache: {ttl: 1h}, auth: {" + keys + "}}]\n"
}

// completeSessions adds what the keys of sessions require.
func completeSessions(file, bucket map[string]any) {
	if auth, _ := bucket["auth"].(map[string]any); auth["sessions"] == nil && file["sessions"] == nil {
		return
	}
	key := inner(inner(file, "sessions"), "keys[]")
	if orElse(key, map[string]any{"id": "k1"}); key["secret_file"] != nil {
		delete(key, "secret")
	}
	inner(file, "jwt")["audience"] = "rookery"
}

func TestSessionKeysArrive(t *testing.T) {
	const file = "node: {name: n}\n" + sessionTokens + "sessions: {keys: [{id: k2, secret_file: FILE}, {id: k1, secret: " + sessionSecret +
		"}], lifetime: 2h}\n"
	for _, saved := range []string{
		sessionSecret, sessionSecret + "\n", sessionSecret + "\r\n", "\ufeff" + sessionSecret + "\r\n", inUTF16(sessionSecret + "\r\n"),
	} {
		c, path, err := loadWith(t, file+withAuth("enabled: true, sessions: true, jwt: {enabled: true}"), saved)
		testkit.Must(t, err)
		want := Sessions{Keys: []SessionKey{{"k2", sessionSecret, path}, {"k1", sessionSecret, ""}}, Lifetime: 2 * time.Hour}
		if !reflect.DeepEqual(c.Sessions, want) || !c.Buckets[0].Auth.Sessions {
			t.Errorf("%q: %+v", saved, c.Sessions)
		}
		if printed := string(c.Effective()); strings.Contains(printed, sessionSecret) || !strings.Contains(printed, "sessions: true") {
			t.Errorf("printed:\n%s", printed)
		}
	}
}

func TestSessionsAreNotPrintedWhileOff(t *testing.T) {
	c, _, err := parse("f", []byte(sessionTokens+withAuth("enabled: true")), environment(), thisHost)
	testkit.Must(t, err)
	if printed := string(c.Effective()); strings.Contains(printed, "sessions") {
		t.Errorf("printed:\n%s", printed)
	}
}

func TestSessionsThatCannotWorkAreRefused(t *testing.T) {
	const both = sessionTokens + sessionKeys
	open, key := withAuth("enabled: false"), "{id: k1, secret: "+sessionSecret+"}"
	for _, c := range []struct{ text, want string }{
		{strings.Replace(both, ", audience: rookery", "", 1) + open, "an audience"},
		{strings.Replace(both, "audience: rookery", "audience: []", 1) + open, "an audience"},
		{sessionTokens + "sessions: {lifetime: 1h}\n" + open, "sessions.keys"},
		{sessionTokens + "sessions: {keys: []}\n" + withAuth("enabled: true, sessions: true"), "sessions.keys"},
		{sessionTokens + "sessions: {keys: [{id: k1, secret: short}]}\n" + open, "32 characters"},
		{sessionTokens + "sessions: {keys: [" + key + ", " + key + "]}\n" + open, "k1 is given twice"},
		{sessionTokens + "sessions: {keys: [" + key + "], lifetime: 29m}\n" + open, "sessions.lifetime"},
		{sessionTokens + "sessions: {keys: [" + key + "], lifetime: 13h}\n" + open, "sessions.lifetime"},
		{sessionTokens + withAuth("enabled: true, sessions: true"), "give sessions.keys"},
		{both + withAuth("sessions: true"), "auth.enabled"},
		{both + withAuth("enabled: true, sessions: true, s3: {enabled: true}"), "credentials of S3"},
		{both + withAuth("enabled: true, sessions: true, jwt: {algorithm: HS256, secret: "+longSecret+"}"), "issuers of its own"},
		{
			both + withAuth("enabled: true, sessions: true, jwt: {enabled: false}, signed_urls: {keys: ["+key+"]}"),
			"accepts no tokens",
		},
	} {
		if _, _, err := parse("f", []byte(c.text), environment(), thisHost); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s%v, want %q", c.text, err, c.want)
		}
	}
}

func TestAClientWithTheSecretOfSessionsIsRefused(t *testing.T) {
	for _, keys := range []string{"sigv4: {keys: [{access_key: ANN, secret_key: ", "signed_urls: {keys: [{id: web, secret: "} {
		for secret, want := range map[string]string{sessionSecret: "a client has the secret of sessions.keys", sessionSecret + "2": ""} {
			text := sessionTokens + sessionKeys + withAuth("enabled: true, jwt: {enabled: false}, "+keys+secret+"}]}")
			checkVerdict(t, text, want)
		}
	}
}
