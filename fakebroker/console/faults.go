package console

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/switchboard"
)

// switches are the fault buttons of brokers, except Start, with their past tense.
var switches = map[switchboard.Switch]string{
	switchboard.Stop:   "stopped",
	switchboard.Kill:   "killed",
	switchboard.Pause:  "paused",
	switchboard.Resume: "resumed",
}

// switchTitles explain the buttons of a broker.
var switchTitles = map[string]string{
	"Stop":  "As SIGTERM: the broker hands over its partitions first",
	"Pause": "As SIGSTOP: connections stay open, and no request gets a response",
	"Kill":  "As kill -9: the others notice it when its session ends",
}

func init() { switchboard.OfConsole = func(c any) *switchboard.Board { return c.(*Console).board } }

// AllSwitches returns the labels of the buttons that would change some broker, if there are several brokers.
func (v *view) AllSwitches() (labels []string) {
	brokers := v.BrokerTable()
	for _, label := range []string{"Start", "Resume", "Stop"} {
		offers := func(b broker) bool { return slices.Contains(b.Switches(), label) }
		if len(brokers) > 1 && slices.ContainsFunc(brokers, offers) {
			labels = append(labels, label)
		}
	}
	return labels
}

// Switchable reports whether the page has fault buttons.
func (v *view) Switchable() bool { return v.c.cfg.Faults != nil && v.Writable() }

func (v *view) NetFaults() []*fakebroker.NetFault {
	if v.c.cfg.Faults == nil {
		return nil
	}
	return v.c.cfg.Faults.Net().Faults()
}

// outage names the brokers that are stopped or paused, or returns "". That explains more than an error of the client.
func (c *Console) outage() string {
	k := c.cfg.Faults
	if k == nil {
		return ""
	}
	var parts []string
	if ids := k.Stopped(); ids != nil {
		parts = append(parts, brokerNames(ids)+" "+stopped)
	}
	if ids := k.Paused(); ids != nil {
		parts = append(parts, brokerNames(ids)+" "+paused)
	}
	return strings.Join(parts, "; ")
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

// applySwitch runs the fault button in the form field "do": "Stop 2", "Start 1 3", "Stop all", "Split" with the brokers
// of one side, or "Heal". "Forget" clears the recorded clicks.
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
	v.noteTopicConfigs()
	var text string
	at := time.Now()
	switch _, known := switches[switchboard.Switch(verb)]; {
	case verb == "Start" && len(ids) > 0:
		text, err = v.c.start(v.ctx(), ids)
	case known && len(ids) > 0:
		text, err = v.c.disturb(v.ctx(), switchboard.Switch(verb), ids)
	case verb == "Split":
		if len(ids) == 0 || len(ids) == len(v.BrokerTable()) {
			return actionResult{}, badRequest("choose the brokers of one side: at least one, and not all")
		}
		text = "network split: " + joined(ids) + " cut off"
		v.c.noteClick(at, text, k.Net().Split(ids...).String())
	case verb == "Heal":
		k.Net().Heal()
		text = "network healed"
		v.c.noteClick(at, text, "k.Net().Heal()")
	case verb == "Forget":
		v.c.clicks.change(func([]click) []click { return nil })
		text = "the test is empty again"
	default:
		err = badRequest(`%q is no switch: use Stop, Kill, Pause, Resume or Start with brokers, as in "Stop 2" or `+
			`"Stop all", or Split or Heal`, v.form("do"))
	}
	return actionResult{capital(text), "/cluster"}, err
}

// startWait is how long a click on Start waits for its brokers. Slower ones go on starting in the background.
const startWait = 2 * time.Second

func (c *Console) start(ctx context.Context, ids []int32) (text string, err error) {
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	waiting, err := c.board.Start(ctx, ids)
	if len(waiting) == 0 || err != nil {
		return brokerNames(ids) + " started", err
	}
	text = brokerNames(waiting) + " will start when a majority of the controllers responds"
	c.watcher.Note(watch.Event{At: time.Now(), Text: text, Detail: "by a switch"})
	return text, nil
}

// disturb presses one of switches.
func (c *Console) disturb(ctx context.Context, verb switchboard.Switch, ids []int32) (text string, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiWait)
	defer cancel()
	at := time.Now()
	pressed, err := c.board.Press(ctx, verb, ids)
	if len(pressed) == 0 {
		return "no broker was " + switches[verb], nil
	}
	text = brokerNames(ids) + " " + switches[verb]
	if err == nil {
		c.noteClick(at, text, fmt.Sprintf("must(k.%s(ctx, %s))", verb, joined(pressed)))
	}
	return text, err
}

// noteStart records the end of a start.
func (c *Console) noteStart(id int32, began time.Time, err error) {
	event := watch.Event{At: time.Now(), Text: fmt.Sprintf("broker %d started", id), Detail: "by a switch", Mark: true}
	if err != nil {
		event.Text = fmt.Sprintf("broker %d did not start", id)
		event.Detail = records.ErrorText(err)
	} else {
		c.clicks.addStart(id, began, event.At)
	}
	c.watcher.Note(event)
}

// noteClick adds a line to the events, and one to the test.
func (c *Console) noteClick(at time.Time, text, code string) {
	c.clicks.change(func(all []click) []click { return appendClick(all, click{at: at, code: code}) })
	c.watcher.Note(watch.Event{At: at, Text: text, Detail: "by a switch", Mark: true})
}

func brokerNames(ids []int32) string {
	if len(ids) == 1 {
		return "broker " + joined(ids)
	}
	return "brokers " + joined(ids)
}

func (v *view) brokerIDs(texts []string) (ids []int32, err error) {
	if v.At.IsZero() {
		v.refresh(apiWait)
	}
	if slices.Equal(texts, []string{"all"}) {
		for _, b := range v.BrokerTable() {
			ids = append(ids, b.ID)
		}
		return ids, nil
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
