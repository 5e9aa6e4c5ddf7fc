package placement

import "slices"

// watchRest is how long a Watch ignores keys that fit no known partitioner, in milliseconds. A custom partitioner would
// otherwise raise a doubt at each fetch. The rest ends, because the cause may have been a single stray record.
const watchRest = 60_000

// Watch follows the keys of one topic as they are fetched. Its zero value is ready for use.
type Watch struct {
	fitting    []partitioner // no doubted key has ruled them out. Only the first is tried on each key
	restsUntil int64
}

// Doubts reports whether a key has reached another one of some tasks than the keys before it suggest. The topic may then
// have gained partitions. Each doubt rules out a partitioner, so there are only a few before a rest.
func (w *Watch) Doubts(key []byte, partition, tasks int32, now int64) bool {
	if len(key) == 0 || now < w.restsUntil {
		return false
	}
	if len(w.fitting) == 0 {
		w.fitting = slices.Clone(partitioners)
	}
	misplaces := func(place partitioner) bool { return place(key, tasks) != partition%tasks }
	if !misplaces(w.fitting[0]) {
		return false
	}
	w.fitting = slices.DeleteFunc(w.fitting, misplaces)
	if len(w.fitting) == 0 {
		w.restsUntil = now + watchRest
	}
	return true
}
