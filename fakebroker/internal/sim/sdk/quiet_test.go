//go:build explore

package sdk

import "time"

// week is the retention of offsets in a program that ends with a quiet week. Its steps take less than that.
const week = 5 * time.Minute

// closeAfterQuietWeek is closeAll. With setup.Quiet, no record comes for longer than offsets are kept, and they must
// still outlive a short stop.
func (w *world) closeAfterQuietWeek() {
	if !w.Quiet || !w.commits() {
		w.closeAll()
		return
	}

	before := w.countOffsets()
	w.sleep(week + 30*sec)
	if w.ok() {
		w.closeAll()
	}
	time.Sleep(time.Minute)
	if after := w.countOffsets(); after < before {
		w.fail("safety: offsets expire in a quiet week", w.Group, "%d of %d are left", after, before)
	}
	w.reach("check: a quiet week")
}

// countOffsets returns how many offsets of the input the groups have.
func (w *world) countOffsets() (n int) {
	for _, name := range groupNames {
		g, _ := w.k.Group(w.ctx, name) // an expired group has none
		for _, o := range g.Offsets {
			if o.Topic == inputTopic {
				n++
			}
		}
	}
	return n
}
