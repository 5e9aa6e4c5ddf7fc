package console

import (
	"cmp"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
)

// broker is a row of the cluster page. With the option Faults, its State may also be stopped, starting or paused.
type broker struct {
	watch.Broker
	Controller bool `json:"controller"`
}

const (
	stopped  = "stopped"
	starting = "starting"
	paused   = "paused"
)

// Switches returns the labels of the broker's fault buttons, the most common first.
func (b broker) Switches() []string {
	switch b.State {
	case stopped:
		return []string{"Start"}
	case paused:
		return []string{"Resume", "Kill"}
	case starting:
		return []string{"Stop", "Kill"}
	}
	return []string{"Stop", "Pause", "Kill"}
}

func (v *view) BrokerTable() []broker {
	states, starts := map[int32]string{}, v.c.board.Starting()
	if k := v.c.cfg.Faults; k != nil {
		for _, id := range k.Paused() {
			states[id] = paused
		}
		for _, id := range k.Stopped() {
			states[id] = stopped
			if slices.Contains(starts, id) {
				states[id] = starting
			}
		}
	}
	all := []broker{}
	for _, b := range v.Brokers {
		b.State = cmp.Or(states[b.ID], b.State)
		delete(states, b.ID)
		if b.State == stopped || b.State == starting { // no broker may be left to report that
			b.Leads, b.InSync = 0, 0
		}
		leadsQuorum := v.Quorum.Nodes != nil && v.Quorum.Problem == "" && v.Quorum.Leader == b.ID
		all = append(all, broker{b, leadsQuorum && b.State == watch.Running})
	}
	for id, state := range states { // brokers that were already down when the watcher started
		all = append(all, broker{Broker: watch.Broker{ID: id, State: state}})
	}
	slices.SortFunc(all, func(a, b broker) int { return cmp.Compare(a.ID, b.ID) })
	if k := v.c.cfg.Faults; k != nil && len(k.Addrs()) == len(all) {
		for i, addr := range k.Addrs() { // the console may use a listener that people cannot reach
			all[i].Addr = addr
		}
	}
	return all
}

// see sets the state that the page shows. In it, no broker that is down leads or is in sync. Without a quorum the
// metadata never says so, and no broker may be left to report it.
func (v *view) see(s *watch.State) {
	var down []int32
	if k := v.c.cfg.Faults; k != nil {
		down = slices.Concat(k.Stopped(), k.Paused())
	} else if s.Quorum.Problem != "" { // beside a working controller, a silent broker may only be slow
		for _, b := range s.Brokers {
			if b.State != watch.Running {
				down = append(down, b.ID)
			}
		}
	}
	v.State = s.Without(down)
}

// AwaitsPartitions reports whether a running broker is in sync for a partition that prefers it, and does not lead it.
func (v *view) AwaitsPartitions(b broker) bool {
	awaits := func(p watch.Partition) bool {
		return p.Leader != b.ID && slices.Index(p.Replicas, b.ID) == 0 && slices.Contains(p.ISR, b.ID)
	}
	return b.State == watch.Running && slices.ContainsFunc(v.Topics, func(t *watch.Topic) bool { return slices.ContainsFunc(t.Partitions, awaits) })
}

// totals are the rates and partition counts of the whole cluster.
type totals struct {
	In         float64 `json:"records_in_per_second"`
	Out        float64 `json:"records_committed_per_second"`
	Partitions int     `json:"partitions"`
	Lacking    int     `json:"under_replicated"`
	Offline    int     `json:"offline"`
}

func (v *view) Totals() (sum totals) {
	for _, t := range v.Topics {
		sum.Partitions += len(t.Partitions)
		sum.Lacking += t.Lacking
		sum.Offline += t.Offline
		if !t.Internal() {
			sum.In += t.Rate
		}
	}
	for _, g := range v.Groups {
		sum.Out += g.Rate
	}
	return sum
}

// leaders is one topic in the section "Leaders and ISR" of the cluster page.
type leaders struct {
	Topic      string
	Partitions part[watch.Partition]
}

// LeaderMap returns the first partitions of the first topics. For the others, users sort the topic list by health.
func (v *view) LeaderMap() part[leaders] {
	own, _ := v.byOwner()
	rows := part[leaders]{Total: len(own)}
	for _, t := range first(own, 12).Rows {
		rows.Rows = append(rows.Rows, leaders{t.Name, first(t.Partitions, 12)})
	}
	return rows
}

func (v *view) Latest() []watch.Event { return newestFirst(v.Events) }

func (v *view) cluster() (any, error) {
	return struct {
		ID string `json:"id"`
		totals
		Brokers []broker      `json:"brokers"`
		Quorum  watch.Quorum  `json:"quorum"`
		Events  []watch.Event `json:"events"`
		Test    string        `json:"test,omitempty"`
	}{v.ClusterID, v.Totals(), v.BrokerTable(), v.Quorum, v.Latest(), v.Test()}, nil
}
