package config

import (
	"cmp"
	"net"
	"net/url"
	"strconv"
	"strings"
)

// RedisServer is what cache.redis.url says, with the user and password of the keys beside it.
type RedisServer struct {
	Address  string // host and port; "" only with Sentinel
	TLS      bool
	Database int
	Username string
	Password Secret
}

// Server returns the parts of the URL.
func (r *Redis) Server() RedisServer {
	server, _ := r.server()
	return server
}

func (r *Redis) server() (server RedisServer, problem string) {
	server, problem = parseRedisURL(string(r.URL))
	server.Username, server.Password = cmp.Or(r.Username, server.Username), cmp.Or(r.Password, server.Password)
	return server, problem
}

// redisURL is a URL that is printed without its password.
func redisURL(to *Secret) value {
	parse := fromText(func(text string) (Secret, string) {
		_, problem := parseRedisURL(text)
		return Secret(text), problem
	})
	print := func(text Secret) any {
		u, err := url.Parse(string(text))
		if err != nil || text == "" {
			return nil
		}
		if _, has := u.User.Password(); !has {
			return escape(string(text))
		}
		return escape(u.Scheme + "://" + url.User(u.User.Username()).String() + ":" + mask + "@" + u.Host + u.Path)
	}
	return scalarOf(to, "", "text", parse, print).described("URL", schema{"type": "string"})
}

// parseRedisURL never repeats the text in a problem, because it may contain a password.
func parseRedisURL(text string) (server RedisServer, problem string) {
	if text == "" {
		return server, ""
	}
	const want = "want a URL such as redis://cache.internal:6379/0, or rediss://… for TLS"
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "redis" && u.Scheme != "rediss" || u.Opaque+u.RawQuery+u.Fragment != "" {
		return server, want
	}
	database, err := strconv.ParseUint(cmp.Or(strings.TrimPrefix(u.Path, "/"), "0"), 10, 31)
	if err != nil {
		return server, "the path is not the number of a database: " + want
	}
	password, _ := u.User.Password()
	if password == mask {
		return server, mask + " is the mask of a printed configuration: put the password itself"
	}
	server = RedisServer{
		TLS: u.Scheme == "rediss", Database: int(database), Username: u.User.Username(), Password: Secret(password),
	}
	if u.Host != "" {
		server.Address = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "6379"))
		if checkHostPort(server.Address) != "" {
			return RedisServer{}, "the host or the port is not valid: " + want
		}
	}
	return server, ""
}
