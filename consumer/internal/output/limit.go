package output

// Limit bounds the output that all partitions hold together. The size of an output is known only when its call returns,
// so the limit decides which calls start, and those that are running come on top.
type Limit struct {
	Bytes      int64
	Partitions int64
	Held       int64 // the sum of their Use.Total
	Ready      int64 // the sum of Use.Due in the partition's own group
	Window     int64 // Window.Bytes of that group
}

// share returns how many bytes a partition may hold now.
//
// A quarter of the limit is divided equally, so that stuck records never take all room from the other partitions. Of
// the rest, a partition may hold as much as is still free, as in the shared buffer of a network switch. So a busy
// partition beside many idle ones gets three eighths of the limit, and leaves as much for the next.
func (l Limit) share() int64 {
	reserved := l.Bytes / 4
	free := l.Bytes - reserved - l.Held
	return max(free, reserved/max(l.Partitions, 1), 1)
}

// mostReady returns the limit for Ready. A consumer and its retry topics are two groups, so each gets half of Bytes.
func (l Limit) mostReady() int64 { return max(min(l.Window, l.Bytes/2), 1) }

// StartsBefore returns the sequence number below which records may start.
//
// Beyond its share, a partition starts only records that come before its first held output. If that output is ahead,
// the oldest record is among them, and releases it. If it is ready, there are none, and the next commit makes room.
//
// Nothing starts while the group has too much ready output. That also keeps one large output of each of many partitions
// from exceeding the limit many times. Nor does anything start while rejected output waits.
//
// What Seal takes becomes one piece, so it must fit into one transaction.
func (p *Partition) StartsBefore(l Limit) uint64 {
	switch {
	case l.Ready >= l.mostReady() || p.hasRejected:
		return 0
	case p.use.Total() < l.share() && p.seals && 2*p.use.Ahead >= l.mostReady():
	case p.use.Total() < l.share():
		return All
	case p.use.Ready > 0:
		return 0
	}
	return p.ahead[0].seq
}

// Urgent reports whether the next commit should not wait for its interval. That begins at half of a limit, so that
// the handler can go on during the commit.
func (p *Partition) Urgent(l Limit) bool {
	sealable := p.Use().Due - p.use.Ready
	if p.hasRejected || (len(p.ready) == 0 && sealable == 0) {
		return false
	}
	return 2*p.use.Total() >= l.share() || 2*l.Ready >= l.mostReady() || 4*sealable >= l.mostReady()
}
