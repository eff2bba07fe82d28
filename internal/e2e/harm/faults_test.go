package harm

import (
	"fmt"
	"math"
	"net/http"
	"time"

	"rookery/internal/lib/pattern"
)

// This file has the stores whose faults do not depend on the load, so that sending less cannot help the other clients.
// Where a fault concerns only some requests, a team of victims sends those.

const (
	hotKey        = firstTeam + "up0/hot"      // in the folder of the uploaders
	damagedPrefix = firstTeam + "new0/damaged" // in the folder of the crowd
	listedPrefix  = firstTeam + "new0/listed"
	treePrefix    = "logs/"
	limitedUser   = "limited"

	victimPace  = 500 * time.Millisecond
	mostVictims = 100 // bounds the processor time
)

// victims returns a team that makes the demand's share of all calls, as far as mostVictims allows.
func (d demand) victims(name string, work func(n int) operation) team {
	clients := int(math.Ceil(d.rate * d.share / (1 - d.share) * victimPace.Seconds()))
	return team{
		name: name, clients: min(clients, mostVictims), pace: victimPace,
		work: func(n int, _ time.Duration) operation { return work(n) },
	}
}

// refusing returns a store that refuses a share of the requests within a scope.
func (d demand) refusing(within scope, share float64) character {
	c := d.plain()
	c.scope, c.share = within, share
	return c
}

// rationing returns a store that accepts a quarter of the victims' calls.
func (d demand) rationing(within scope) character {
	c := d.plain()
	c.scope, c.rate = within, float64(d.victims("", nil).clients)/victimPace.Seconds()/4
	return c
}

func (d demand) refusingReads() character { return d.refusing(scope{operation: reads}, d.share) }

func (d demand) refusingUploads() character { return d.refusing(scope{operation: uploads}, d.share) }

// otherWriters gives a store uploads to refuse, whatever the first team does.
func (d demand) otherWriters() team {
	t := uploaders(8, 1)
	t.name, t.pace = "other writers", victimPace
	t.work = func(n int, _ time.Duration) operation { return put(scattered(firstTeam+"other", 1, n)) }
	return t
}

// withHotKey allows one write a second to a key, as some stores do.
func (d demand) withHotKey() character {
	c := d.plain()
	c.scope, c.rate = scope{prefix: hotKey, gets429: true}, 1
	return c
}

func (d demand) hotKeyWriters() team {
	return d.victims("writers of one key", func(int) operation { return put(objectOf(hotKey, smallBytes)) })
}

func (d demand) withDamagedObjects() character { return d.refusing(scope{prefix: damagedPrefix}, 1) }

func (d demand) damagedReaders() team {
	return d.victims("readers of damaged objects", func(n int) operation {
		return get(objectOf(fmt.Sprint(damagedPrefix, n%2), smallBytes))
	})
}

func (d demand) withQuota() character { return d.rationing(scope{user: limitedUser}) }

func (d demand) quotaUsers() team {
	t := d.victims("readers with a quota", func(n int) operation {
		return get(scattered(firstTeam+"new", 1, -1-n)) // in the folder of the crowd
	})
	t.user = limitedUser
	return t
}

// throttlingLists spares the lists of loaders. A loader stops until it has its list, so luck would decide its rate.
func (d demand) throttlingLists() character {
	return d.rationing(scope{prefix: listedPrefix, operation: lists})
}

func (d demand) listers() team {
	return d.victims("listers", func(n int) operation {
		return operation{method: http.MethodGet, object: objectOf(fmt.Sprint(listedPrefix, n), 0), folder: []pattern.Object{}}
	})
}

func (d demand) throttlingTree() character { return d.rationing(scope{prefix: treePrefix}) }

func (d demand) treeReaders() team {
	return d.victims("readers of the tree", func(n int) operation { return get(scattered(treePrefix, 24, n)) })
}

func (d demand) withOutage() character {
	c := d.plain()
	c.outage = span{wave, wave + time.Second}
	return c
}

// uneven takes 10 to 200 ms for the clients that it meets first.
func (d demand) uneven() character {
	c := d.plain()
	c.isUneven = true
	return c
}
