package telemetry

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// maxNumbers limits the bytes of all stored metric values. Beyond it, the least recently active clients are evicted.
const maxNumbers = 64 << 20

// Pushed holds the latest value of each metric of one client. Delta values are summed.
type Pushed struct {
	ID       wire.UUID
	Who      Who
	At       time.Time // of the last push
	Interval time.Duration
	Numbers  []Number // sorted by name and labels
}

// Keep stores the values of a push. It returns how many did not fit the memory limit, since a client can send any
// number of names.
func (c *Clients) Keep(now time.Time, id wire.UUID, all []Number) (dropped int) {
	e, ok := c.known[id]
	if !ok {
		return 0 // evicted meanwhile
	}
	i := e.Value.(*client)
	i.lastPush = now
	if i.numbers == nil {
		i.numbers = make(map[string]*Number)
	}
	for _, n := range all {
		key := n.key()
		old, ok := i.numbers[key]
		switch {
		case ok && n.Kind == Delta:
			old.Value += n.Value
			continue
		case ok:
			old.Value, old.Kind = n.Value, n.Kind
			continue
		}
		size := 3*len(key) + 200 // estimate for the key, the names and the maps
		for c.numbers+size > maxNumbers && c.order.Back() != e {
			c.forget(c.order.Back())
		}
		if c.numbers+size > maxNumbers {
			dropped++
			continue
		}
		i.numbers[key] = &n
		i.bytes += size
		c.numbers += size
	}
	return dropped
}

// All returns the stored metrics, sorted by client id and instance id.
func (c *Clients) All() []Pushed {
	var all []Pushed
	for _, e := range c.known {
		i := e.Value.(*client)
		if i.lastPush.IsZero() {
			continue
		}
		p := Pushed{ID: i.id, Who: i.who, At: i.lastPush, Interval: time.Duration(i.intervalMs) * time.Millisecond}
		for _, key := range slices.Sorted(maps.Keys(i.numbers)) {
			p.Numbers = append(p.Numbers, *i.numbers[key])
		}
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b Pushed) int {
		return cmp.Or(cmp.Compare(a.Who.ClientID, b.Who.ClientID), cmp.Compare(a.ID.String(), b.ID.String()))
	})
	return all
}
