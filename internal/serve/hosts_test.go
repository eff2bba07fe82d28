package serve

import "testing"

func TestAllowedHosts(t *testing.T) {
	routes, err := newRoutes(nil, "s3.test")
	if err != nil {
		t.Fatal(err)
	}
	limited, open := &policy{routes: routes, hosts: []string{"localhost"}}, &policy{routes: routes}
	for host, want := range map[string]bool{
		"localhost": true, "LocalHost.:8080": true, "127.0.0.1:8080": true,
		"[::1]:8080": true, "[::1]": true, "b.s3.test:80": true, "": true,
		"page.test": false, "localhost.page.test:8080": false,
		"127.0.0.1.page.test": false, "b.s3.test.page.test": false, "xlocalhost": false,
	} {
		if got := limited.answersTo(host); got != want || !open.answersTo(host) {
			t.Errorf("%q: %t, want %t; without a list %t", host, got, want, open.answersTo(host))
		}
	}
}
