package machine

// An input topic is wide if it feeds state in its own stage, and each task has several of its partitions. Only
// AllowGrowth accepts that, and only if the partitions are a multiple of the tasks. A key then keeps its task when the
// topic grows; see package placement. But no offset orders the records of its old and its new partition, so the task
// merges its partitions by time.

// findState notes what each input topic leads to before any repartition.
func (p *Plan) findState() {
	for _, n := range p.nodes {
		if !n.Keyed && len(n.Stores) == 0 {
			continue
		}
		for _, f := range p.feeds[n.ID] {
			if f.Writer == nil {
				f.feedsState = true
				f.Keyed = f.Keyed || n.Keyed
				f.ordersState = f.ordersState || p.leadsTo(n, needsOrder)
			}
		}
	}
}

// IsWide reports whether a feed is a wide input.
func (l *Layout) IsWide(f *Feed) bool {
	partitions := l.Topics[f.Topic].Partitions
	isMultiple := partitions > l.Tasks && partitions%l.Tasks == 0
	return l.Plan.AllowGrowth && f.feedsState && isMultiple
}

// Width returns how many partitions the state of a feed needs.
func (l *Layout) Width(f *Feed) int32 {
	if l.IsWide(f) {
		return l.Tasks
	}
	return l.Topics[f.Topic].Partitions
}

// mergesPartitions reports whether the records of a feed wait for those of its other partitions in the task.
func (l *Layout) mergesPartitions(f *Feed) bool { return f.ordersState && l.IsWide(f) }
