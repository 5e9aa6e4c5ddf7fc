package machine

import (
	"cmp"
	"slices"
	"time"
)

// Rationed says that memory is short, while the application has records to work on. The brokers then take turns in
// sending backlogs. Between its turns, a broker gets small fetches of its other partitions, so that their new records do
// not wait for memory. It holds until the next Rationed, and the zero value ends it.
type Rationed struct {
	// Room is how many bytes of backlogs the next plan may fetch, and Turn is the least that is worth a fetch.
	Room, Turn int
	// IsSmall reports whether a partition takes no turns, with so many records left at the broker.
	IsSmall func(tp TopicPartition, unread int64) bool
	// Strict asks IsSmall also about the partitions that have no records left at the broker. Otherwise each of them is
	// fetched until it has brought some.
	Strict bool
}

func (Rationed) event() {}

const (
	// smallShare is the part of a turn that a fetch without backlogs may bring.
	smallShare = 4
	// waitShare limits how long the broker may hold that fetch, to a part of the time since its last turn. The next turn
	// has to wait for the response.
	waitShare = 8
)

// ration divides the room among the rounds of so many brokers. The broker that has waited longest goes first. It keeps
// its part while a small fetch is still in flight, or the others would always take the memory.
func (f *Fetcher) ration(now time.Time, brokers int) {
	line := slices.Clone(f.brokers)
	slices.SortStableFunc(line, func(a, b *broker) int { return cmp.Compare(a.turn, b.turn) })

	room, turn := f.rationed.Room, f.rationed.Turn
	for _, b := range line {
		r := &b.round
		if !b.retryAt.IsZero() || !r.worthFetching() {
			continue
		}
		if room < turn {
			r.most = turn/smallShare + 1
			f.leaveOutBacklogs(b, now)
			continue
		}

		r.most = room
		if !b.inFlight || !b.inTurn {
			room -= min(backlogBytes(r.want, &f.cfg), f.cfg.mostBytes(brokers))
		}
	}
}

// leaveOutBacklogs keeps only those partitions in a round whose next records would be processed at once.
func (f *Fetcher) leaveOutBacklogs(b *broker, now time.Time) {
	r := &b.round
	r.betweenTurns = true
	if f.rationed.Strict && !b.inFlight && b.quiet.count > 0 {
		r.want = append(r.want, f.activateAll(b)...)
	}
	r.want = slices.DeleteFunc(r.want, func(p *partition) bool {
		waits := p.bufferedChunks > 0 || !f.rationed.IsSmall(p.TopicPartition, max(p.end-p.next.Offset, 0))
		if waits {
			p.awaitsTurn = cmp.Or(p.awaitsTurn, now)
			r.leaveOut(now.Add(-now.Sub(p.awaitsTurn) / waitShare))
		}
		return waits
	})
	r.starving = len(r.want)+b.quiet.count > 0
}

// backlogBytes returns the sum of the limits of the partitions that may have a backlog.
func backlogBytes(parts []*partition, cfg *Config) int {
	var sum int64
	for _, p := range parts {
		if p.behind() {
			sum += int64(cmp.Or(p.limit, cfg.MaxPartitionBytes))
		}
	}
	return int(min(sum, int64(cfg.MaxBytes)))
}

// ExpectedTopics returns the topics whose backlogs a fetch may yet bring, if that was planned after since.
func (f *Fetcher) ExpectedTopics(since time.Time) map[string]bool {
	expected := func(b *broker) bool { return b != nil && b.inFlight && b.inTurn && b.sentAt.After(since) }
	if !slices.ContainsFunc(f.brokers, expected) {
		return nil
	}
	topics := map[string]bool{}
	for _, p := range f.active.sweep() { // a quiet partition has no backlog
		isFetched := p.state == fetching && !p.paused
		if isFetched && p.behind() && expected(f.brokerOf(p)) {
			topics[p.Topic] = true
		}
	}
	return topics
}

// noteTurn moves a broker to the end of the line, if the fetch of its round is a turn.
func (f *Fetcher) noteTurn(b *broker) {
	b.inTurn = !b.round.betweenTurns
	if b.inTurn {
		f.turns++
		b.turn = f.turns
	}
}
