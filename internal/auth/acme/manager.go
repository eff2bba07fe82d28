// Package acme gets and renews the certificate of the clients' listener from a CA, with ACME (RFC 8555) and its
// TLS-ALPN-01 challenge (RFC 8737).
//
// A cluster has one certificate for all configured names. One node orders it. The others fetch the challenges, the
// certificate and the time of the next attempt from that node, and each node stores what a later order needs. Only
// time starts an order: a handshake reads memory and nothing else.
//
// The package does not use autocert, which orders during handshakes, renews on every node, and forgets failures at a
// restart. By default, the client of x/crypto/acme repeats a 429 until its context ends, and reads responses of any
// size.
package acme

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/peer/mesh"
)

// Options are the settings of a Manager. All are required.
type Options struct {
	Domains []string // in lower case
	CA      CA
	Dir     string // for this package alone
	Mesh    *mesh.Mesh
	// Leader returns the name of the council's leader; "" if this node has no contact with one.
	Leader  func() string
	Log     *slog.Logger
	Metrics *metrics.Set
}

// Manager keeps a node's certificate. It is safe for concurrent use.
type Manager struct {
	o Options
	// subject identifies what this node orders, and where. Nodes with the same subject share their orders.
	subject     string
	issue       issueFunc
	placeholder *tls.Certificate
	current     atomic.Pointer[certificate] // nil until there is one; replaced under mu
	challenges  atomic.Pointer[challenges]  // of the latest order of any node; may be nil

	succeeded, failed *metrics.Counter

	mu      sync.Mutex
	account string // the key as PEM; "" before the cluster's first order
	attempt attempt
	pending map[string]string // the challenges of this node's running order, as in state.Challenges
	saveErr error             // of the latest attempt to write the file

	saving sync.Mutex // orders the writes of the file
	saved  []byte     // the file's content
}

// New returns a Manager without a certificate. It uses neither the network nor Dir.
func New(o Options) (*Manager, error) {
	if _, err := o.CA.roots(); err != nil {
		return nil, err
	}
	placeholder, err := newPlaceholder()
	if err != nil {
		return nil, fmt.Errorf("create a self-signed certificate: %w", err)
	}
	m := &Manager{
		o: o, issue: o.CA.issue, placeholder: placeholder,
		subject:   o.CA.Directory + " " + strings.Join(slices.Sorted(slices.Values(o.Domains)), " "),
		succeeded: o.Metrics.NewCounter(`rookery_acme_orders_total{result="success"}`),
		failed:    o.Metrics.NewCounter(`rookery_acme_orders_total{result="failure"}`),
	}
	o.Metrics.NewGauge("rookery_acme_order_due", func() float64 {
		if m.isDue() {
			return 1
		}
		return 0
	})
	return m, nil
}

// Status is what an operator needs to know of a Manager.
type Status struct {
	Expires time.Time // of the certificate in use; zero if there is none
	// Overdue says why the node lacks the certificate that it should have by now; "" if it has it, or if a renewal
	// has only begun.
	Overdue string
	// Unsaved says why the node's file is out of date; "" if it is not.
	Unsaved string
}

// Status returns the present status.
func (m *Manager) Status() (s Status) {
	if c := m.current.Load(); c != nil {
		s.Expires = c.Leaf.NotAfter
	}
	m.mu.Lock()
	last, saveErr := m.attempt, m.saveErr
	m.mu.Unlock()
	if saveErr != nil {
		s.Unsaved = saveErr.Error()
	}
	switch {
	case !m.isDue():
	case m.o.Leader() == "":
		s.Overdue = "the council has no leader"
	case last.Error != "":
		s.Overdue = fmt.Sprintf("%s; next attempt at %s", last.Error, last.Next.UTC().Format(time.RFC3339))
	case s.Expires.IsZero():
		s.Overdue = "the first order is not complete"
	}
	return s
}

// fits reports whether c is of the configured CA and has all configured names. c may be nil.
func (m *Manager) fits(c *certificate) bool {
	return c != nil && c.directory == m.o.CA.Directory &&
		!slices.ContainsFunc(m.o.Domains, func(name string) bool { return c.Leaf.VerifyHostname(name) != nil })
}

// untilDue returns the time until the node needs a new certificate; zero or less if it does now.
func (m *Manager) untilDue() time.Duration {
	if c := m.current.Load(); m.fits(c) {
		return time.Until(c.renewal())
	}
	return 0
}

func (m *Manager) isDue() bool { return m.untilDue() <= 0 }
