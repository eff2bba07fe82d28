package redis

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"
)

// The servers here never answer. A Get that waited for the connection's own timeout would leave no slot in use.
func TestGetEndsAtItsTimeoutInEachStep(t *testing.T) {
	for command, serverOf := range map[string]func(address string) Server{
		"GETRANGE": func(a string) Server { return Server{Address: a} },
		"AUTH":     func(a string) Server { return Server{Address: a, User: User{Password: "p"}} },
		"CLUSTER":  func(a string) Server { return Server{Address: a, Cluster: true} },
		"SENTINEL": func(a string) Server { return Server{Sentinel: &Sentinel{Master: "m", Addresses: []string{a}}} },
	} {
		s := startServer(t)
		s.reply(command, "")
		f := open(t, serverOf(s.address), func(o *Options) { o.Timeout = time.Millisecond })
		f.client.timeout = time.Hour
		for errors.Is(f.getError(), ErrSkipped) { // the millisecond has passed before the request
		}
		if len(f.gets.slots) != 1 || f.gets.timedOut.Get() != 1 || !errors.Is(f.getError(), ErrSkipped) {
			t.Errorf("%s: %d requests under way, %d timeouts", command, len(f.gets.slots), f.gets.timedOut.Get())
		}
		f.Close() // would take an hour if it waited for the server
	}
}

func TestErrorPausesRequestsForASecond(t *testing.T) {
	s := startServer(t)
	f := open(t, Server{Address: s.address})
	f.put(key, record)
	s.reply("GETRANGE", "-LOADING Redis is loading the dataset in memory\r\n")
	if err := f.getError(); !hasCode(err, "LOADING") {
		t.Fatal(err)
	}
	s.recover("GETRANGE")
	sent := s.count("GETRANGE")
	f.elapsed.Add(int64(time.Second - 1))
	if err := f.getError(); !errors.Is(err, ErrSkipped) || s.count("GETRANGE") != sent {
		t.Fatalf("during the pause: %v", err)
	}
	f.elapsed.Add(1)
	f.expect(key, record)
	f.expect(key, record)
}

func TestOneRequestFollowsAPause(t *testing.T) {
	f := open(t, Server{})
	f.gets.done(os.ErrDeadlineExceeded)
	f.elapsed.Add(int64(pauseFor))
	if !f.gets.admits() || f.gets.admits() {
		t.Error("not exactly one request is admitted")
	}
}

func TestFullRedisIsStillRead(t *testing.T) {
	s := startServer(t)
	f := open(t, Server{Address: s.address})
	f.put(key, record)
	s.reply("SET", "-OOM command not allowed when used memory > 'maxmemory'.\r\n")
	first, second := f.Put(t.Context(), otherKey, record), f.Put(t.Context(), otherKey, record)
	if !hasCode(first, "OOM") || !errors.Is(second, ErrSkipped) || s.count("SET") != 2 {
		t.Errorf("%v, then %v, after %d SETs", first, second, s.count("SET"))
	}
	f.expect(key, record)
}

func TestClosedConnectionsCostNoRequest(t *testing.T) {
	s := startServer(t)
	f := open(t, Server{Address: s.address})
	f.put(key, record)
	s.hangUp()
	f.expect(key, record)
	f.Close()
	if err := errors.Join(f.getError(), f.Put(t.Context(), key, record)); !errors.Is(err, ErrSkipped) || s.count("SET") != 1 {
		t.Errorf("after Close: %v", err)
	}
}

func TestConnectionsAreGuarded(t *testing.T) {
	s := startServer(t)
	f := open(t, Server{Address: strings.Replace(s.address, "127.0.0.1", "0.0.0.0", 1)})
	if err := f.getError(); err == nil || !strings.Contains(err.Error(), "unspecified address") {
		t.Error(err)
	}
}

func TestSentinelsAreAskedUntilOneNamesAMaster(t *testing.T) {
	old, next, ignorant, behind, current := startServer(t), startServer(t), startServer(t), startServer(t), startServer(t)
	old.reply("ROLE", array(bulk("master"), ":0\r\n"))
	ignorant.reply("SENTINEL", "*-1\r\n")
	behind.names(old)
	f := open(t, Server{Sentinel: &Sentinel{Master: "m", Addresses: []string{ignorant.address, behind.address, current.address}}})
	f.put(key, record)

	old.reply("ROLE", array(bulk("slave"), bulk("h")))
	old.reply("SET", "-READONLY You can't write against a read only replica.\r\n")
	next.reply("ROLE", array(bulk("master"), ":0\r\n"))
	current.names(next)
	f.put(otherKey, record)
	f.expect(otherKey, record)
	if next.count("SET") != 1 || old.count("SET") != 2 || ignorant.count("SENTINEL") != 1 {
		t.Errorf("SETs: %d and %d; the first sentinel was asked %d times", old.count("SET"), next.count("SET"), ignorant.count("SENTINEL"))
	}
}

func TestClusterIsFoundThroughItsReplicas(t *testing.T) {
	master, replica := startServer(t), startServer(t)
	master.reply("CLUSTER", slots(master, replica))
	f := open(t, Server{Address: master.address, Cluster: true})
	f.put(key, record)
	for _, command := range []string{"CLUSTER", "SET", "GETRANGE"} {
		master.reply(command, "-LOADING Redis is loading the dataset in memory\r\n")
	}
	replica.reply("CLUSTER", slots(replica))
	f.put(otherKey, record)
	f.expect(otherKey, record)
}
