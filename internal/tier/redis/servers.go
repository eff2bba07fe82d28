package redis

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"time"

	redigo "github.com/gomodule/redigo/redis"
	"github.com/mna/redisc"
)

// Sentinel says whom to ask for the address of the master.
type Sentinel struct {
	Master    string
	Addresses []string
	User
}

// servers gives out connections that reach the server with a command's key. Safe for concurrent use.
type servers interface {
	Get() redigo.Conn
	Close() error
}

// finder finds the servers that have the data now. Safe for concurrent use.
type finder struct {
	dialer
	firstSentinel atomic.Int64             // the index of the sentinel that answered last
	clusterNodes  atomic.Pointer[[]string] // as the cluster last named them
}

func (f *finder) find() (servers, error) {
	switch {
	case f.Cluster:
		return f.findCluster()
	case f.Sentinel != nil:
		return f.findMaster()
	}
	return newPool(f.Address, f.dial), nil
}

// newPool returns a pool without a limit: the lanes limit the requests, and so the connections.
func newPool(address string, dial func(string) (redigo.Conn, error)) *redigo.Pool {
	return &redigo.Pool{
		Dial:    func() (redigo.Conn, error) { return dial(address) },
		MaxIdle: maxGets + maxSets, IdleTimeout: time.Minute,
	}
}

// findMaster follows "Sentinel client spec" of Redis's manual. A sentinel may not have noticed a failover yet, so the
// server that it names must confirm its role.
func (f *finder) findMaster() (servers, error) {
	var errs []error
	all, first := f.Sentinel.Addresses, int(f.firstSentinel.Load())
	for i := range all {
		at := (first + i) % len(all)
		pool, err := f.masterOf(all[at])
		if err == nil {
			f.firstSentinel.Store(int64(at))
			return pool, nil
		}
		errs = append(errs, fmt.Errorf("sentinel %s: %w", all[at], err))
	}
	return nil, errors.Join(errs...)
}

func (f *finder) masterOf(sentinel string) (*redigo.Pool, error) {
	conn, err := f.dialAs(sentinel, f.Sentinel.User, 0)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	master, err := redigo.Strings(conn.Do("SENTINEL", "get-master-addr-by-name", f.Sentinel.Master))
	if errors.Is(err, redigo.ErrNil) || err == nil && len(master) != 2 {
		return nil, fmt.Errorf("has no master named %q", f.Sentinel.Master)
	}
	if err != nil {
		return nil, err
	}
	pool := newPool(net.JoinHostPort(master[0], master[1]), f.dialMaster)
	first := pool.Get()
	defer first.Close()
	return pool, first.Err()
}

func (f *finder) dialMaster(address string) (redigo.Conn, error) {
	conn, err := f.dial(address)
	if err != nil {
		return nil, err
	}
	var role string
	reply, err := redigo.Values(conn.Do("ROLE"))
	if err == nil {
		_, err = redigo.Scan(reply, &role)
	}
	if err == nil && role != "master" {
		err = fmt.Errorf("%s is no master: its role is %q", address, role)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// findCluster asks the configured nodes, and all that the cluster has named, for the owners of the slots. redisc by
// itself asks only the last masters, which may all be gone, and only after a redirection, which a stalled master
// does not send.
func (f *finder) findCluster() (servers, error) {
	c := &redisc.Cluster{
		StartupNodes: append([]string{f.Address}, f.Addresses...),
		CreatePool: func(address string, _ ...redigo.DialOption) (*redigo.Pool, error) {
			return newPool(address, f.dial), nil
		},
		LayoutRefresh: func(_, slots [redisc.HashSlots][]string) { f.keepNodes(slots[:]) },
	}
	if known := f.clusterNodes.Load(); known != nil {
		c.StartupNodes = append(c.StartupNodes, *known...)
	}
	if err := c.Refresh(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return cluster{c}, nil
}

func (f *finder) keepNodes(slots [][]string) {
	nodes := map[string]bool{}
	for _, addresses := range slots {
		for _, address := range addresses {
			nodes[address] = true
		}
	}
	f.clusterNodes.Store(new(slices.Collect(maps.Keys(nodes))))
}

// cluster gives out connections that follow redirections.
type cluster struct{ *redisc.Cluster }

// maxAttempts allows a MOVED and then an ASK, after a first attempt at any node.
const maxAttempts = 4

func (c cluster) Get() redigo.Conn {
	conn, _ := redisc.RetryConn(c.Cluster.Get(), maxAttempts, 0) // fails only for connections of other packages
	return conn
}
