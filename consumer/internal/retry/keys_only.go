package retry

import (
	"errors"
	"slices"
)

// KeysOnly has the topics for which a handler of batches has shown that it needs only the order of keys. A handler that
// stores the offset of its last record never shows that: it would skip the failed record. The zero value is empty.
type KeysOnly struct{ topics map[string]bool }

// Queued is a record of a failed batch, as KeysOnly sees it.
type Queued struct {
	Topic     string
	Partition int32
	Key       any  // as in Record
	Inherited bool // the handler of a former owner has let later records pass it
	OnlyKey   bool // only its key has to wait for it; before Mark, as of its last call
}

// Mark sets OnlyKey in the records of a batch. each is the result of Split, which may be nil.
func (k *KeysOnly) Mark(batch []Queued, each []Failure) {
	k.learn(batch, each)
	someDone := slices.ContainsFunc(each, func(f Failure) bool { return f.Err == nil })
	waiting := map[any]bool{}
	for i := range batch {
		r := &batch[i]
		// If all records of a new batch are named, it has failed as a whole, and so would the later batches.
		singledOut := someDone || len(batch) == 1 || r.OnlyKey
		switch {
		case waiting[r.Key]: // it would hold its partition until the whole backlog of its key has used up its attempts
			r.OnlyKey = true
		case each == nil || !isOwnRetry(each[i]):
			r.OnlyKey = false
		default:
			r.OnlyKey = r.Inherited || (singledOut && k.topics[r.Topic])
			waiting[r.Key] = r.OnlyKey && r.Key != nil
		}
	}
}

// learn adds a topic if the handler reports a record as done after one of its partition that it wants to get again.
func (k *KeysOnly) learn(batch []Queued, each []Failure) {
	type place struct {
		topic string
		index int32
	}
	retried := map[place]bool{}
	for i, f := range each {
		at := place{batch[i].Topic, batch[i].Partition}
		switch {
		case isOwnRetry(f):
			retried[at] = true
		case f.Err == nil && retried[at]:
			if k.topics == nil {
				k.topics = map[string]bool{}
			}
			k.topics[at.topic] = true
		}
	}
}

// isOwnRetry reports whether the handler itself has tried a record, and asks for another attempt. Decoders and rejected
// output name records too, but as permanent failures or misfits.
func isOwnRetry(f Failure) bool {
	return f.Err != nil && !f.Permanent && !f.Misfit && !f.Unsure && !errors.Is(f.Err, ErrNotTried)
}
