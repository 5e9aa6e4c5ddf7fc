package machine

import (
	"errors"
	"time"
)

// A leader redirects a fetch to the replica in the consumer's rack, and sends no records then (KIP-392). It does not know whether
// that replica is of use to the consumer. If it is not, fetches name no rack for a while, and the leader answers them itself.

// firstShun is how long that lasts the first time. It doubles with each failure in a row, up to Config.ReplicaExpiry.
const firstShun = time.Second

var errRedirected = errors.New("the leader redirects to a replica that does not deliver")

// redirected follows the leader to a replica. That is no progress: failures go on counting until some broker delivers.
func (f *Fetcher) redirected(p *partition, now time.Time, to int32, eff *Effects) {
	if p.noRack { // the broker's replica selector does not go by racks
		f.retry(p, now, to, errRedirected, false, eff)
	}
	if !f.view.Broker(to) { // the leader knows more than the client's metadata
		eff.Refresh = true
		f.shun(p, now, eff)
		return
	}
	p.preferred, p.preferredTill = to, now.Add(f.cfg.ReplicaExpiry)
	eff.Notices = append(eff.Notices, Notice{Kind: NoticeReplica, TopicPartition: p.TopicPartition, Broker: to,
		Old: p.next, New: p.next, Reason: "the leader prefers this replica"})
}

// shun goes back to the leader, because the preferred replica has failed.
func (f *Fetcher) shun(p *partition, now time.Time, eff *Effects) {
	p.shunnedTill = now.Add(min(firstShun<<min(p.shunned, 20), f.cfg.ReplicaExpiry))
	p.shunned++
	p.dropPreferred(eff)
}

// leftBehind tells that the consumer has read all that the preferred replica has, which is less than the leader had.
func (p *partition) leftBehind() bool {
	return p.preferred >= 0 && p.preferred == p.lastFetch && p.state == fetching && p.next.Offset >= p.readable() && p.next.Offset < p.end
}

func (p *partition) dropPreferred(eff *Effects) {
	if p.preferred < 0 {
		return
	}
	p.preferred = -1
	eff.Notices = append(eff.Notices, Notice{Kind: NoticeReplica, TopicPartition: p.TopicPartition, Broker: -1,
		Old: p.next, New: p.next, Reason: "fetching from the leader again"})
}
