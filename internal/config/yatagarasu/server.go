package yatagarasu

import (
	"net"
	"strings"
)

// leastMemory is the least cache.memory in MiB. requestsPerMiB is how many requests at once it allows for
// each MiB.
const (
	leastMemory    = 64
	requestsPerMiB = 32
)

const behindABalancer = "behind a balancer all clients have its address, unless server.trusted_proxies names it"

// server translates the listeners of clients and of operators.
func (t *translator) server(old, metrics *section) {
	host, port := t.address(old.first("address", "addr"), "server", old.take("port"))
	t.file.set("server.refuse_parents", "true", old.at)
	proxies := old.take("trusted_proxies") // Yatagarasu trusted everybody
	t.knowsProxies = proxies != nil
	if t.knowsProxies && old.copy("trusted_proxies", t.file, "server.trusted_proxies") == nil {
		t.file.set("server.trusted_proxies", "[]", proxies.At)
	}
	old.copy("request_timeout", t.file, "server.request_timeout")
	if key := old.copy("max_concurrent_requests", t.file, "server.max_concurrent_requests"); key != nil {
		n, _ := old.number("max_concurrent_requests")
		t.memory = (n + requestsPerMiB - 1) / requestsPerMiB
	}
	old.ignoreListed("server")
	old.ignore("requests for the same bytes always share one fetch, and all readers stream it", "coalescing")
	limits := old.section("security_limits")
	for _, name := range []string{"max_body_size", "max_header_size", "max_uri_length"} {
		limits.copy(name, t.file, "server.security_limits."+name)
	}
	t.rates(old.section("rate_limit"))
	old.refuseSection("https", "use tls in the translated file: server.tls.cert and server.tls.key")

	switch {
	case !metrics.given:
	case !metrics.isOn("enabled", true):
		metrics.skip()
	default:
		t.metrics(metrics, host, port)
	}
}

// address translates an address that may have a port. It returns the host and the port as YAML, and "" for
// what the old file does not have.
func (t *translator) address(f *Field, section string, port *Field) (host, portText string) {
	var from Position
	if f != nil {
		from = f.Value.At
		text := f.Value.Text
		if name, number, err := net.SplitHostPort(text); err == nil {
			text, portText = name, plain(number)
		}
		if text != "" {
			host = quote(text)
			t.file.set(section+".address", host, from)
		}
	}
	if port != nil {
		from = port.Value.At
		portText, _ = t.yaml(port.Value, "")
	}
	if portText != "" {
		t.file.set(section+".port", portText, from)
	}
	return host, portText
}

// plain writes a number, or a text with a reference to one.
func plain(number string) string {
	for _, c := range number {
		if c < '0' || c > '9' {
			return quote(number)
		}
	}
	return number
}

// metrics translates the section metrics. Its port becomes that of the operators, which has /metrics, unless it is
// the clients' port. That port has /metrics in any case.
func (t *translator) metrics(old *section, host, clients string) {
	address, port := old.first("address", "addr"), old.take("port")
	if port != nil && t.text(port.Value) == strings.Trim(clients, `"`) {
		return
	}
	own, number := t.address(address, "admin", port)
	if number == "" {
		t.file.set("admin.port", "9090", old.at)
	}
	if own == "" {
		if host == "" {
			host = quote("0.0.0.0")
		}
		t.file.set("admin.address", host, old.at)
	}
	t.remark(old.at, t.file.at("admin", old.at),
		"metrics: the port of the metrics also has the admin API, which wants an operator's token")
}

// rates translates the limits on the requests of clients.
func (t *translator) rates(old *section) {
	if !old.isOn("enabled", false) {
		old.skip()
		return
	}
	old.section("global").copy("requests_per_second", t.file, "server.rate_limits.total.requests_per_second")
	const perAddress = "server.rate_limits.per_address.requests_per_second"
	if key := old.section("per_ip").copy("requests_per_second", t.file, perAddress); key != nil {
		t.remark(key.from, key, "server.rate_limit.per_ip: %s", behindABalancer)
	}
}

// refuseSection refuses a section that is not switched off.
func (s *section) refuseSection(name, why string) {
	old := s.section(name)
	if old.given && old.isOn("enabled", true) {
		s.t.refuse(old.at, "%s: %s", old.path, why)
	}
	old.skip()
}
