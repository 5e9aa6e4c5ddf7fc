package config

import "slices"

var groupKinds = []string{"consumer.", "share.", "streams."}

// fitGroup checks the limits that groupLimits does not have. The overrides must have been parsed without an error.
func (l *Layers) fitGroup(overrides map[string]string) error {
	value := func(name string) (int64, bool) {
		text, ok := overrides[name]
		return atoi(text), ok
	}
	for _, replicas := range []string{"standby.replicas", "warmup.replicas"} {
		name, most := "streams.num."+replicas, l.Int("group.streams.max."+replicas)
		if v, ok := value(name); ok && v > most {
			return refusef("%s must be less than or equal to %d", name, most)
		}
	}
	least := l.Int("group.streams.min.task.offset.interval.ms")
	if v, ok := value("streams.task.offset.interval.ms"); ok && v < least {
		return refusef("streams.task.offset.interval.ms must be greater than or equal to %d", least)
	}
	if name, ok := overrides["streams.assignor.name"]; ok && !slices.Contains(l.List("group.streams.assignors"), name) {
		return refusef("streams.assignor.name '%s' is not a registered task assignor. Registered assignors are: %v.", name, l.List("group.streams.assignors"))
	}
	tags := SplitList(overrides["streams.rack.aware.assignment.tags"])
	slices.Sort(tags)
	if len(slices.Compact(tags)) != len(SplitList(overrides["streams.rack.aware.assignment.tags"])) {
		return refusef("streams.rack.aware.assignment.tags must not contain duplicate tag keys.")
	}
	for _, kind := range groupKinds {
		const session, heartbeat = "session.timeout.ms", "heartbeat.interval.ms"
		s, own := value(kind + session)
		if !own {
			s = l.Int("group." + kind + session)
		}
		h, too := value(kind + heartbeat)
		if !too {
			h = l.Int("group." + kind + heartbeat)
		}
		if (own || too) && s <= h {
			return refusef("%s must be greater than %s", kind+session, kind+heartbeat)
		}
	}
	return nil
}
