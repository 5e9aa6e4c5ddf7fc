package consumer

import (
	"reflect"
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/letter"
)

// intercept passes a record through the interceptors. They get a pointer to a copy, so that records of loops without
// interceptors need not be on the heap.
func (c *Consumer) intercept(r Record) Record {
	if c.mayWriteLetters() { // a letter has the record as it was
		r.raw = new(forLetter(&r))
		r.raw.Raw, r.Headers = true, slices.Clone(r.Headers)
	}
	if c.onlyCounter != nil {
		c.onlyCounter(r.Topic, r.Partition, 1)
		return r
	}

	c.intercepting.Lock()
	defer c.intercepting.Unlock()
	return intercepted(c.cfg.Interceptors, r)
}

// mayWriteLetters reports whether a record may become a dead letter or a retry record.
func (c *Consumer) mayWriteLetters() bool { return c.group != nil || c.shares() }

func intercepted(interceptors []Interceptor, r Record) Record {
	p := &r
	for _, f := range interceptors {
		f(p)
	}
	return *p
}

// interceptAll is intercept for records that were just decoded from one partition. pinned says that they point into their
// batches. Otherwise each has bytes of its own, which the others must not keep in memory.
func (c *Consumer) interceptAll(list []Record, pinned bool) {
	if len(c.cfg.Interceptors) == 0 || len(list) == 0 {
		return
	}
	if c.onlyCounter == nil {
		for i := range list {
			list[i] = c.intercept(list[i])
		}
		return
	}

	// A counter changes no record, but the raw form is still needed. A handler may edit the headers, and its dead
	// letter must not show that. A retry is counted only if its letter is marked as raw.
	switch {
	case !c.mayWriteLetters():
	case pinned:
		keepRaw(list)
	default:
		for i := range list {
			keepRaw(list[i : i+1])
		}
	}
	c.onlyCounter(list[0].Topic, list[0].Partition, len(list))
}

// keepRaw gives each record its raw form and a copy of its headers, as intercept does, with two allocations for all.
func keepRaw(list []Record) {
	n := 0
	for i := range list {
		n += len(list[i].Headers)
	}
	raws, space := make([]letter.Record, len(list)), make(Headers, n)
	for i := range list {
		r := &list[i]
		raws[i] = forLetter(r)
		raws[i].Raw = true
		r.raw = &raws[i]
		if copied := copy(space, r.Headers); copied > 0 {
			r.Headers = space[:copied:copied] // an append must not reach the headers of the next record
			space = space[copied:]
		}
	}
}

// A counter is an interceptor that only counts, so one call can stand for many records. See seam.Count.
type counter func(topic string, partition int32, records int)

func (f counter) intercept(r *Record) { f(r.Topic, r.Partition, 1) }

// addCounter appends a counter to the interceptors. Its position matters, because another one may change the topic.
func (c *Config) addCounter(f counter) {
	c.firstCounter = nil
	if len(c.Interceptors) == 0 {
		c.firstCounter = f
	}
	c.Interceptors = append(c.Interceptors, f.intercept)
}

// onlyCounter returns the counter if there is no other interceptor, and else nil.
func (c *Config) onlyCounter() counter {
	if c.firstCounter == nil || len(c.Interceptors) != 1 {
		return nil
	}
	// The list is public, so a later option may have replaced or wrapped the counter. Go cannot compare functions, but
	// the address of their code shows that.
	if reflect.ValueOf(c.Interceptors[0]).Pointer() != reflect.ValueOf(c.firstCounter.intercept).Pointer() {
		return nil
	}
	return c.firstCounter
}
