package journal

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The database goes back while processes take orders. Each order that it commits afterwards is in the topic once.
func TestDatabaseThatForgetsDamagesNoLaterOrder(t *testing.T) {
	for name, way := range map[string]way{
		"restore":                  {event: (*world).restore, steady: true},
		"restore with only USAGE":  {event: (*world).restore, steady: true, onlyUsage: true},
		"restore and crashes":      {event: (*world).restore, clock: true},
		"restore, crashes, cutOff": {event: (*world).restore, clock: true, cutOff: true, given: 1},
		"reset":                    {event: (*world).reset, steady: true},
		"reset with only USAGE":    {event: (*world).reset, steady: true, onlyUsage: true},
		"reset, crashes, cutOff":   {event: (*world).reset, clock: true, cutOff: true, given: 1},
	} {
		t.Run(name, func(t *testing.T) {
			for _, seed := range wiretest.Seeds(t, 2) {
				if diff := play(t, seed, "", way); diff != "" {
					t.Errorf("seed %d: %s", seed, diff)
				}
			}
		})
	}
}

// awaitOrders waits until the processes have begun some more orders, or have ended.
func (w *world) awaitOrders() {
	begun := func() int {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.count
	}
	enough := begun() + 10 + w.draw(30)
	for began := time.Now(); begun() < enough && time.Since(began) < 5*lease; {
		time.Sleep(5 * time.Millisecond)
	}
}

func (w *world) restore() {
	w.awaitOrders()
	restore := w.db.backUp()
	w.awaitOrders()
	restore()
}

func (w *world) reset() {
	w.awaitOrders()
	w.db.resetSequence()
}

func (d *memory) resetSequence() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.top = 0
}

// backUp copies the journal's tables. The guarantee ends for the orders that are committed before restore.
func (d *memory) backUp() (restore func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	top, rows, members := d.top, slices.Clone(d.rows), map[int]*seat{}
	offered := maps.Clone(d.offered)
	for number, s := range d.members {
		members[number] = new(*s)
	}
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		for t := range d.open {
			t.end(false)
		}
		d.top, d.rows, d.members, d.offered = top, rows, members, offered
		d.server++
		for key, values := range d.orders {
			d.earlier = append(d.earlier, values...)
			d.orders[key] = nil
		}
	}
}

// later leaves out the orders that were committed before a restore.
func (d *memory) later(orders []string) []string {
	return slices.DeleteFunc(orders, func(v string) bool { return slices.Contains(d.earlier, v) })
}
