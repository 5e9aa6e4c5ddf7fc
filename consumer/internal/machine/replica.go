package machine

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

// Fetching from followers (KIP-392). A leader redirects a fetch to the replica in the consumer's rack, and sends no
// records. It does not know whether the consumer can use that replica. If the replica fails, fetches omit the rack for
// a while, so that the leader serves them.

// firstReplicaBackoff is how long a failed preferred replica is avoided. It doubles with each consecutive failure, up
// to Config.ReplicaExpiry.
const firstReplicaBackoff = time.Second

var errRedirected = errors.New("the leader redirects to a replica that does not deliver")

// redirected switches to the preferred read replica that the leader has named. A redirect is no progress: failures keep
// counting until some broker returns records.
func (f *Fetcher) redirected(p *partition, now time.Time, to int32, eff *Effects) {
	if p.noRack { // redirected without a rack, so the broker's replica selector ignores racks
		f.retry(p, now, to, errRedirected, false, eff)
	}
	if !f.view.Broker(to) { // the client's metadata is older than the leader's
		eff.Refresh = true
		f.avoidReplica(p, now, eff)
		return
	}
	p.preferred, p.preferredTill = to, now.Add(f.cfg.ReplicaExpiry)
	p.notify(Notice{Kind: NoticeReplica, Broker: to,
		Old: p.next, New: p.next, Reason: "the leader prefers this replica"}, eff)
}

// avoidReplica goes back to the leader, because the preferred replica has failed.
func (f *Fetcher) avoidReplica(p *partition, now time.Time, eff *Effects) {
	p.replicaFailures++
	delays := backoff.Exponential{First: min(firstReplicaBackoff, f.cfg.ReplicaExpiry), Most: f.cfg.ReplicaExpiry}
	p.leaderOnlyUntil = now.Add(delays.Exact(p.replicaFailures))
	p.dropPreferred(eff)
}

// replicaLags reports whether the consumer has reached the end of its preferred replica, while the leader has more.
func (p *partition) replicaLags() bool {
	return p.preferred >= 0 && p.preferred == p.lastFetch && p.state == fetching && p.next.Offset >= p.readable() && p.next.Offset < p.end
}

func (p *partition) dropPreferred(eff *Effects) {
	if p.preferred < 0 {
		return
	}
	p.preferred = -1
	p.notify(Notice{Kind: NoticeReplica, Broker: -1,
		Old: p.next, New: p.next, Reason: "fetching from the leader again"}, eff)
}
