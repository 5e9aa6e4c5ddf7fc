package node

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Each cause of a long start has its own line, which is repeated.
func TestAWaitingNodeRepeatsItsReason(t *testing.T) {
	wiretest.LongTest(t)
	killAll := func(c *hosts) {
		c.found()
		for _, h := range c.all {
			c.kill(h)
		}
	}
	for name, test := range map[string]struct {
		dynamic bool
		prepare func(c *hosts) *host
		level   string
		reason  string
		again   bool
	}{
		"a misspelt name": {level: "WARN", again: true, reason: `the host name of node 3 at nod-3:9093 cannot be resolved \(no such host\)`,
			prepare: func(c *hosts) *host {
				c.all[0].properties["controller.quorum.voters"] = "1@node-1:9093,2@node-2:9093,3@nod-3:9093"
				c.start(c.all[1:]...)
				return c.all[0]
			}},
		"a firewall": {level: "WARN", again: true, reason: `node 2 at node-2:9093 does not respond: its machine is off, or a firewall`,
			prepare: func(c *hosts) *host {
				c.net.cut(around(c.all[0]))
				c.start(c.all[1:]...)
				return c.all[0]
			}},
		"a node id twice": {level: "WARN", again: true, reason: `a running broker at node-4:9092 has the node id 4, too`,
			prepare: func(c *hosts) *host {
				c.found()
				place := map[string]string{"process.roles": brokerRole, "controller.quorum.voters": c.all[0].properties["controller.quorum.voters"]}
				first := c.add(4, "node-4", place)
				c.start(first)
				c.awaitReady(first)
				return c.add(4, "node-5", place)
			}},
		"stored voters with old addresses": {dynamic: true, level: "WARN", again: true, reason: `the metadata log has node 2 at node-2:9093, which is unreachable and not in`,
			prepare: func(c *hosts) *host {
				killAll(c)
				for _, h := range c.all {
					h.name = "new-" + h.name
					h.properties["controller.quorum.bootstrap.servers"] = "new-node-1:9093,new-node-2:9093,new-node-3:9093"
					c.net.register(h.name)
				}
				c.start(c.all[1:]...)
				return c.all[0]
			}},
		"the others do not run": {level: "NOTICE", again: true, reason: `most of the voters have to run; node 2 at node-2:9093 does not run yet`,
			prepare: func(c *hosts) *host {
				killAll(c)
				return c.all[0]
			}},
		"a restart after a kill": {level: "NOTICE", reason: `its last process did not stop cleanly, and that one's session ends within 9s`,
			prepare: func(c *hosts) *host {
				c.found()
				h := c.all[c.controller().id%3]
				c.kill(h)
				return h
			}},
		"a new cluster lacks a voter": {level: "NOTICE", again: true, reason: `all voters at once.* --new-cluster; node 3 at node-3:9093 does not run yet`,
			prepare: func(c *hosts) *host {
				c.start(c.all[1])
				return c.all[0]
			}},
		"brokers remember a cluster": {dynamic: true, level: "WARN", again: true, reason: `node \d of the cluster \S+ expects metadata here`,
			prepare: func(c *hosts) *host {
				killAll(c)
				c.start(c.all[1])
				c.all[0].disk = vfs.NewMem()
				return c.all[0]
			}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newHosts(t, 3, test.dynamic)
				h := test.prepare(c)
				c.start(h)
				line := regexp.MustCompile(`level=` + test.level + ` msg="this node waits for the cluster" reason=".*` + test.reason)
				c.await(test.reason, func() bool {
					time.Sleep(time.Second)
					n := len(line.FindAllString(h.log.String(), -1))
					return n > 1 || n == 1 && !test.again
				})
			})
		})
	}
}

func TestOrdinaryRestartsLogNoWarningAndDoNotWait(t *testing.T) {
	for _, dynamic := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newHosts(t, 3, dynamic)
			first := c.all[0] // it has the flags that the manual advises: --new-cluster once, and then --join
			first.adjust = func(o *Options) { o.Peers.NewCluster = dynamic }
			c.found()
			first.adjust = nil
			if dynamic {
				first.properties["controller.quorum.bootstrap.servers"] = "node-2:9093,node-3:9093"
			}
			for _, h := range c.all {
				c.stop(h)
				time.Sleep(2 * time.Second)
				began := time.Now()
				c.start(h)
				c.awaitReady(h)
				require.Less(t, time.Since(began), 2*time.Second, "%s does not wait for its own old session", h.name)
				c.await("all are in sync", c.inSync)
			}
			c.stop(c.all...)
			c.start(c.all...)
			c.awaitReady(c.all...)
			c.await("all are in sync", c.inSync)
			for _, h := range c.all {
				require.Empty(t, h.log.warnings(), h.name)
				require.Greater(t, strings.Count(h.log.String(), `level=NOTICE msg="new active controller"`), 1, h.name)
				require.Contains(t, h.log.String(), `level=NOTICE msg="a broker is fenced`)
			}
		})
	}
}

func TestABrokerOnLoopbackWarnsOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newHosts(t, 1, false)
		h := c.add(2, "127.0.0.1", map[string]string{"process.roles": brokerRole, "controller.quorum.voters": "1@node-1:9093"})
		c.start(c.all...)
		c.awaitReady(c.all...)
		require.Regexp(t, `advertises a loopback address.*--host`, h.log.warnings())
		require.Empty(t, c.all[0].log.warnings())
	})
}
