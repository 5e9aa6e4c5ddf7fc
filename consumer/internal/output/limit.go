package output

// Limit bounds the output that all partitions hold together. The size of an output is known only when its call returns,
// so the limit decides which calls start, and those that are running come on top.
type Limit struct {
	Bytes      int64
	Partitions int64
	Ready      int64 // the sum of their Use.Ready
}

// Share returns the bytes of one partition. Equal shares keep a stuck record from taking the room of other partitions.
func (l Limit) Share() int64 { return max(l.Bytes/max(l.Partitions, 1), 1) }

// StartsBefore returns the sequence number below which records may start.
//
// Beyond its share, a partition starts only records that come before its first held output. If that output is ahead,
// the oldest record is among them, and releases it. If it is ready, there are none, and the next commit makes room.
//
// With many partitions and large outputs, one call of each could exceed the limit many times. So nothing starts while the
// ready output alone fills it.
func (p *Partition) StartsBefore(l Limit) uint64 {
	switch {
	case l.Ready >= l.Bytes:
		return 0
	case p.use.Ahead+p.use.Ready < l.Share():
		return All
	case p.use.Ready > 0:
		return 0
	}
	return p.ahead[0].seq
}

// Urgent reports whether the next commit should not wait for its interval. That begins at half of the share, so that
// the handler can fill the other half during the commit.
func (p *Partition) Urgent(l Limit) bool {
	return len(p.ready) > 0 && 2*(p.use.Ahead+p.use.Ready) >= l.Share()
}
