package retry

import "errors"

// KeysOnly has the topics for which a handler of batches has shown that it needs only the order of keys. A handler that
// stores the offset of its last record never shows that: it would skip the failed record. The zero value is empty.
type KeysOnly struct{ topics map[string]bool }

// Learn takes the result of Split, which may be nil. A topic is added if the handler reports a record as done after one of
// its partition that it wants to get again. partition returns where the record at an index is from.
func (k *KeysOnly) Learn(each []Failure, partition func(i int) (topic string, index int32)) {
	type place struct {
		topic string
		index int32
	}
	retried := map[place]bool{}
	for i, f := range each {
		topic, index := partition(i)
		switch {
		case IsOwnRetry(f):
			retried[place{topic, index}] = true
		case f.Err == nil && retried[place{topic, index}]:
			if k.topics == nil {
				k.topics = map[string]bool{}
			}
			k.topics[topic] = true
		}
	}
}

// Covers reports whether only its key has to wait for a record of that topic for which IsOwnRetry is true.
func (k *KeysOnly) Covers(topic string) bool { return k.topics[topic] }

// IsOwnRetry reports whether the handler itself has tried a record, and asks for another attempt. Decoders and rejected
// output name records too, but as permanent failures or misfits.
func IsOwnRetry(f Failure) bool {
	return f.Err != nil && !f.Permanent && !f.Misfit && !f.Unsure && !errors.Is(f.Err, ErrNotTried)
}
