package journal

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// troubles are the histories of the crash test for OneSender. Each seed plays one of them.
var troubles = []way{
	{given: 1},
	{given: 1, spread: true},
	{given: 1, cutOff: true},
	{event: (*world).restore, steady: true, spread: true},
	{event: (*world).restore, clock: true, spread: true},
	{event: (*world).restore, clock: true, cutOff: true, given: 1},
	{event: (*world).failOver, steady: true, spread: true},
	{event: (*world).failOver, steady: true, spread: true, onlyUsage: true},
	{event: (*world).failOver, clock: true, spread: true, given: 1},
	{event: (*world).failOver, clock: true, cutOff: true},
	{event: (*world).reset, steady: true, spread: true, onlyUsage: true},
	{event: (*world).reset, clock: true, cutOff: true, given: 1},
}

// Processes die and the database goes back, while all of them have OneSender, some, or none.
func TestDatabaseAndTopicAreEqualWithOneSender(t *testing.T) {
	for name, share := range map[string]int{"off": 0, "mixed": 1, "on": 2} {
		t.Run(name, func(t *testing.T) {
			for _, seed := range wiretest.Seeds(t, len(troubles)*share/2+1) {
				way := troubles[seed%uint64(len(troubles))]
				way.oneSender = share
				if diff := play(t, seed, "", way); diff != "" {
					t.Errorf("seed %d: %s", seed, diff)
				}
			}
		})
	}
}

func TestEveryGuardOfOneSenderIsNeeded(t *testing.T) {
	wiretest.LongTest(t)
	for safeguard, c := range map[string]struct {
		way
		first uint64 // the first seed that needs it
	}{
		"stamp of the offer":      {way{event: (*world).failOver, steady: true, spread: true, clock: true}, 21},
		"floor of the offer":      {way{event: (*world).rewind, steady: true, spread: true}, 1},
		"wait for guests":         {way{}, 5},
		"fate of the transaction": {way{spread: true}, 0},
	} {
		t.Run(safeguard, func(t *testing.T) {
			c.oneSender = 2
			for seed := c.first; seed < c.first+1000; seed++ {
				if diff := play(t, seed, safeguard, c.way); diff != "" && play(t, seed, "", c.way) == "" {
					t.Logf("seed %d: %s", seed, diff)
					return
				}
			}
			t.Fatal("nothing goes wrong without it")
		})
	}
}

// failOver promotes a replica that lags by a moment, or by up to a lease. Unlike after restore, the orders that the
// replica has must arrive too.
func (w *world) failOver() {
	w.awaitOrders()
	w.awaitOrders()
	d := w.db
	restore, kept := d.backUp(), d.committedOrders()
	time.Sleep(time.Duration(w.draw(int(lease))) >> w.draw(6))
	d.mu.Lock()
	before := maps.Clone(d.members)
	d.mu.Unlock()
	restore()

	d.mu.Lock()
	defer d.mu.Unlock()
	d.noteForgottenTakeovers(before)
	for key, values := range kept {
		d.orders[key] = append(values, d.orders[key]...)
		d.earlier = slices.DeleteFunc(d.earlier, func(v string) bool { return slices.Contains(values, v) })
	}
}

// noteForgottenTakeovers has the one case in which an order of the replica may arrive twice. The replica has forgotten
// that a suspended process lost its own member, and that process sends its rows again. An offered member has no excuse.
func (d *memory) noteForgottenTakeovers(before map[int]*seat) {
	for _, r := range d.rows {
		now := d.members[r.member].member
		if before[r.member].member != now && d.offered[r.member].member != now {
			records, _ := decode(nil, r.records)
			d.mayRepeat = append(d.mayRepeat, string(records[0].Value))
		}
	}
}

// once leaves out the repeats that noteForgottenTakeovers allows.
func (d *memory) once(orders []string) (all []string) {
	for _, v := range orders {
		if !slices.Contains(d.mayRepeat, v) || !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return all
}

func (d *memory) committedOrders() map[string][]string {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := maps.Clone(d.orders)
	for key := range all {
		all[key] = slices.Clone(all[key])
	}
	return all
}

// rewind sets the sequence back by a few numbers, so that a quiet process gets one above all that it knows.
func (w *world) rewind() {
	w.awaitOrders()
	w.awaitOrders()
	back := int64(w.draw(8))
	w.db.mu.Lock()
	defer w.db.mu.Unlock()
	w.db.top -= back
}
