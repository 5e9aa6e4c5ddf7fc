package console

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

const maxClicks = 200

// clicks records the fault buttons that were used, as Go code.
type clicks struct {
	mu  sync.Mutex
	all []click // its elements never change
	// configs has what a topic needs in the test, by its id. They are read at each click, since later no broker may run.
	configs map[string]map[string]string
}

type click struct {
	at   time.Time
	code string

	started []int32   // the brokers, if code starts some
	ended   time.Time // when the last of them was running
}

func appendClick(all []click, c click) []click { return append(all[max(0, len(all)+1-maxClicks):], c) }

// addStart records that a broker has started. Starts that overlap become one call, because they may have waited for
// each other, and Restart refuses to wait.
func (c *clicks) addStart(id int32, began, ended time.Time) {
	c.change(func(all []click) []click {
		next := click{at: began, started: []int32{id}, ended: ended}
		if n := len(all); n > 0 {
			last := all[n-1]
			if last.at.After(began) {
				next.at = last.at
			}
			if last.started != nil && !began.After(last.ended) {
				next.started = slices.Sorted(slices.Values(append(next.started, last.started...)))
				all = slices.Clone(all[:n-1])
			}
		}
		next.code = fmt.Sprintf("must(k.Restart(ctx, %s))", joined(next.started))
		return appendClick(all, next)
	})
}

func (c *clicks) change(to func([]click) []click) []click {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = to(c.all)
	return c.all
}

// noteTopicConfigs reads the configs in which the user's topics differ from those of a cluster in a test.
func (v *view) noteTopicConfigs() {
	timeout := apiWait
	if v.c.outage() != "" || len(v.NetFaults()) > 0 { // the click must not wait for a broker that is away
		timeout = pageWait
	}
	ctx, cancel := context.WithTimeout(v.ctx(), timeout)
	defer cancel()
	own, _ := v.byOwner()
	var resources []admin.Resource
	for _, t := range own {
		resources = append(resources, admin.TopicConfigs(t.Name))
	}
	rows, _ := v.c.admin.DescribeConfigs(ctx, resources...) // a topic with an error keeps those of the click before

	usualISR := "1"
	if len(v.c.cfg.Faults.Addrs()) > 2 { // the default of Brokers
		usualISR = "2"
	}
	read := map[string]map[string]string{}
	for _, row := range rows {
		if row.Err != nil {
			continue
		}
		configs := map[string]string{}
		for _, s := range facts.Settings(row) {
			isUsual := s.Source == "default" || (s.Name == "min.insync.replicas" && s.Source == "broker" && s.Value == usualISR)
			if !isUsual {
				configs[s.Name] = s.Value
			}
		}
		read[v.Topic(row.Resource.Name).ID] = configs
	}

	c := &v.c.clicks
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range own {
		if read[t.ID] == nil {
			read[t.ID] = c.configs[t.ID]
		}
	}
	c.configs = read
}

// topicOption returns the code that creates a topic.
func (v *view) topicOption(t *watch.Topic) string {
	v.c.clicks.mu.Lock()
	configs := v.c.clicks.configs[t.ID]
	v.c.clicks.mu.Unlock()
	usualReplicas := min(3, len(v.c.cfg.Faults.Addrs())) // the default of Brokers
	if t.Replicas == usualReplicas && len(configs) == 0 {
		return fmt.Sprintf("fakebroker.Topic(%q, %d)", t.Name, len(t.Partitions))
	}

	fields := fmt.Sprintf("Name: %q, Partitions: %d, Replicas: %d", t.Name, len(t.Partitions), t.Replicas)
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		pairs = append(pairs, fmt.Sprintf("%q: %q", name, configs[name]))
	}
	if pairs != nil {
		fields += ", Configs: map[string]string{" + strings.Join(pairs, ", ") + "}"
	}
	return "fakebroker.TopicWith(fakebroker.TopicSpec{" + fields + "})"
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
	own, _ := v.byOwner()
	for _, t := range own {
		lines = append(lines, "\t"+v.topicOption(t)+",")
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
