package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/liveness"
)

// recheckLate is how often a request that any broker could serve checks whether its broker is late.
const recheckLate = liveness.LateAfter / 4

// anyBroker waits for the list of brokers, and chooses one.
func (c *Client) anyBroker(ctx context.Context) (int32, error) {
	top, err := c.awaitMetadata(ctx, func(t *Topology) bool { return !t.At.IsZero() }, "no broker has responded")
	if err != nil {
		return -1, err
	}
	id, found := c.chooseBroker(top, c.lateBrokers(time.Now()))
	if !found {
		id, _ = c.chooseBroker(top, nil)
	}
	return id, nil
}

// chooseBroker returns the least loaded broker with an open metadata connection, or else a random one that is not in
// back-off. It returns none of avoid. Of equal connections it takes the one that has responded last, and is least likely
// to be dead.
//
// It never chooses a bootstrap server. The first Metadata response renames or closes that link, so a later call with
// its id would open a second connection.
func (c *Client) chooseBroker(top *Topology, avoid []int32) (id int32, found bool) {
	nodes := slices.DeleteFunc(top.Nodes(), func(n Node) bool { return slices.Contains(avoid, n.ID) })
	if len(nodes) == 0 {
		return -1, false
	}

	var best *link
	var least int
	for _, node := range nodes {
		l := c.existing(node.ID, core.Metadata)
		if l == nil {
			continue
		}
		up, load := l.connected()
		if !up {
			continue
		}
		fresher := best != nil && load == least && l.servedSince(best.lastServed())
		if best == nil || load < least || fresher {
			best, least = l, load
		}
	}
	if best != nil {
		return best.id(), true
	}

	c.randMu.Lock()
	first := c.rand.Intn(len(nodes))
	c.randMu.Unlock()
	for i := range nodes {
		id := nodes[(first+i)%len(nodes)].ID
		if l := c.existing(id, core.Metadata); l == nil || !l.inBackoff(time.Now()) {
			return id, true
		}
	}
	return nodes[first].ID, true
}

// maxAsked limits the brokers that one request goes to. If so many are late, the fault is probably on this side.
const maxAsked = 3

var errServedElsewhere = errors.New("another broker has responded")

// askAny is issueAndWait for a request that only reads, and that any broker can serve. While all brokers that have
// the request are late, it asks one more. It returns the first response, with the broker that has sent it.
func (c *Client) askAny(ctx context.Context, broker int32, request core.Call) (int32, core.Reply, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	type outcome struct {
		metadataResult
		err error
	}
	outcomes := make(chan outcome, maxAsked)
	var asked []int32
	ask := func(id int32) {
		asked = append(asked, id)
		call := request
		go func() { // ends with ctx
			reply, err := c.issueAndWait(ctx, id, core.Metadata, &call)
			outcomes <- outcome{metadataResult{id, reply}, err}
		}()
	}
	ask(broker)

	recheck := time.NewTicker(recheckLate)
	defer recheck.Stop()
	for ended := 0; ; {
		select {
		case now := <-recheck.C:
			late := c.lateBrokers(now)
			if len(asked) == maxAsked || !slices.Contains(late, asked[len(asked)-1]) {
				continue
			}
			if id, found := c.chooseBroker(c.Topology(), append(late, asked...)); found {
				ask(id)
			}
		case o := <-outcomes:
			ended++
			if o.err != nil && ended < len(asked) {
				continue
			}
			cancel(errServedElsewhere)
			for range len(asked) - ended { // the caller may change its request afterwards
				<-outcomes
			}
			return o.broker, o.reply, o.err
		}
	}
}
