package console

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
)

// switches are the fault buttons of a broker, by label.
var switches = map[string]struct {
	do           func(*fakebroker.Cluster, context.Context, ...int32) error
	method, past string
}{
	"Stop":   {(*fakebroker.Cluster).Stop, "Stop", "stopped"},
	"Kill":   {(*fakebroker.Cluster).Kill, "Kill", "killed"},
	"Pause":  {(*fakebroker.Cluster).Pause, "Pause", "paused"},
	"Resume": {(*fakebroker.Cluster).Resume, "Resume", "resumed"},
	"Start":  {(*fakebroker.Cluster).Restart, "Restart", "started"},
}

// Switchable reports whether the page has fault buttons.
func (v *view) Switchable() bool { return v.c.cfg.Faults != nil && v.Writable() }

func (v *view) NetFaults() []*fakebroker.NetFault {
	if v.c.cfg.Faults == nil {
		return nil
	}
	return v.c.cfg.Faults.Net().Faults()
}

// preferredBroker returns the broker with the newest metadata, or 0. A broker on the minority side of a network split
// has stale metadata.
func (c *Console) preferredBroker() int32 {
	if k := c.cfg.Faults; k != nil {
		if id := k.Controller(); !slices.Contains(k.Paused(), id) {
			return id
		}
	}
	return 0
}

// applySwitch runs the fault button in the form field "do": "Stop 2", "Split" with the brokers of one side, or "Heal".
// "Forget" clears the recorded clicks.
func (v *view) applySwitch() (actionResult, error) {
	k := v.c.cfg.Faults
	if k == nil {
		return actionResult{}, notFound("this console has no switches, because the brokers run in another process")
	}
	verb, id, _ := strings.Cut(v.form("do"), " ")
	ids, err := v.brokerIDs(append(strings.Fields(id), v.q.PostForm["side"]...))
	if err != nil {
		return actionResult{}, err
	}
	var text, code string
	at := time.Now()
	switch s, ok := switches[verb]; {
	case ok && len(ids) == 1:
		text, code = fmt.Sprintf("broker %d %s", ids[0], s.past), fmt.Sprintf("must(k.%s(ctx, %d))", s.method, ids[0])
		if err := s.do(k, v.ctx(), ids[0]); err != nil {
			return actionResult{}, err
		}
	case verb == "Split":
		if len(ids) == 0 || len(ids) == len(v.BrokerTable()) {
			return actionResult{}, badRequest("choose the brokers of one side: at least one, and not all")
		}
		text, code = "network split: "+joined(ids)+" cut off", k.Net().Split(ids...).String()
	case verb == "Heal":
		k.Net().Heal()
		text, code = "network healed", "k.Net().Heal()"
	case verb == "Forget":
		v.c.clicks.change(func([]click) []click { return nil })
		return actionResult{"The test is empty again", "/cluster"}, nil
	default:
		return actionResult{}, badRequest(`%q is no switch: use Stop, Kill, Pause, Resume or Start with a broker, as in "Stop 2", or Split or Heal`, v.form("do"))
	}
	v.c.clicks.change(func(all []click) []click { return append(all[max(0, len(all)+1-maxClicks):], click{at, code}) })
	v.c.watcher.Note(watch.Event{At: at, Text: text, Detail: "by a switch", Mark: true})
	return actionResult{capital(text), "/cluster"}, nil
}

func (v *view) brokerIDs(texts []string) (ids []int32, err error) {
	if v.At.IsZero() {
		v.refresh(apiWait)
	}
	for _, text := range texts {
		id, err := strconv.ParseInt(text, 10, 32)
		if err != nil || !slices.ContainsFunc(v.BrokerTable(), func(b broker) bool { return b.ID == int32(id) }) {
			return nil, badRequest("the cluster has no broker %q", text)
		}
		ids = append(ids, int32(id))
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

const maxClicks = 200

// clicks records the fault buttons that were used, as Go code.
type clicks struct {
	mu  sync.Mutex
	all []click // only appended to
}

type click struct {
	at   time.Time
	code string
}

func (c *clicks) change(to func([]click) []click) []click {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = to(c.all)
	return c.all
}

// Test returns a Go test that does what was clicked, with the same pauses in virtual time. It is empty before the first click.
func (v *view) Test() string {
	all := v.c.clicks.change(func(all []click) []click { return all })
	if len(all) == 0 {
		return ""
	}
	lines := []string{"k := fakebroker.Start(t,", fmt.Sprintf("\tfakebroker.Brokers(%d),", len(v.c.cfg.Faults.Addrs()))}
	if brokers := v.BrokerTable(); len(brokers) == 1 {
		lines[1] = fmt.Sprintf("\tfakebroker.NodeID(%d),", brokers[0].ID)
	}
	for _, t := range v.LeaderMap().Rows {
		lines = append(lines, fmt.Sprintf("\tfakebroker.Topic(%q, %d),", t.Topic, t.Partitions.Total))
	}
	lines = append(lines, ")")
	if slices.ContainsFunc(all, func(c click) bool { return strings.HasPrefix(c.code, "must") }) {
		lines = append(lines, "ctx, must := t.Context(), func(err error) {", "\tif t.Helper(); err != nil {", "\t\tt.Fatal(err)", "\t}", "}")
	}
	lines = append(lines, "// Start your program here, with client.Cluster(k).")
	for i, c := range all {
		if pause := c.at.Sub(all[max(0, i-1)].at).Round(time.Second); pause > 0 {
			lines = append(lines, fmt.Sprintf("time.Sleep(%d * time.Second)", pause/time.Second))
		}
		lines = append(lines, c.code)
	}
	return "func TestFaults(t *testing.T) {\n\tsynctest.Test(t, func(t *testing.T) {\n\t\t" + strings.Join(lines, "\n\t\t") + "\n\t})\n}\n"
}
