package retry

import (
	"errors"
	"maps"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// A misfit is a record whose schema does not fit the program. As in an outage the record is not at fault, so no attempt
// is counted. But only its partition waits.

// IsMisfit reports whether err has a method Misfit that returns true. Such an error also says that it is Unavailable,
// which programs rely on.
func IsMisfit(err error) bool {
	e, ok := errors.AsType[misfitError](err)
	return ok && e.Misfit() && IsDown(err)
}

// IsAboutSchema reports whether err concerns one schema, whether that does not fit or is unknown. Only such an error
// has a method Misfit.
func IsAboutSchema(err error) bool { return errors.As(err, new(misfitError)) }

type misfitError interface {
	error
	Misfit() bool
}

const (
	// misfitLate is by how much more than its wait a retry may be late, before the partition counts as free.
	misfitLate = 2 * time.Second
	// forgetMisfit is how long a partition has to be free for its next misfit to begin a new wait.
	forgetMisfit = 2 * time.Minute
	// reportMisfit is the age from which a misfit is reported. By then a decoder in doubt has mostly decided.
	reportMisfit = 20 * time.Second
)

// Misfit is the wait of one partition.
type Misfit struct {
	Since time.Time
	Err   error

	until   time.Time // it is over unless a record fails again by then
	warning wait.Every
}

// Misfits has the partitions that wait for a misfit. The zero value is empty. A wait ends when no record has renewed
// it, so a Seek or a rebalance needs no call.
type Misfits struct {
	of map[client.TopicPartition]*Misfit
}

// Failed records a misfit, and returns when to try it again. warn is true once a minute for each partition.
func (ms *Misfits) Failed(now time.Time, tp client.TopicPartition, err error) (after time.Duration, warn bool) {
	m := ms.of[tp]
	if m == nil || now.Sub(m.until) > forgetMisfit {
		if ms.of == nil {
			ms.of = map[client.TopicPartition]*Misfit{}
		}
		m = &Misfit{Since: now}
		ms.of[tp] = m
	}

	age := now.Sub(m.Since)
	after = min(max(age, firstProbe), lastProbe)
	m.Err, m.until = err, now.Add(2*after+misfitLate)
	return after, age >= reportMisfit && m.warning.Due(now, warnEvery)
}

// Current returns the partitions that wait now. It is nil if there are none.
func (ms *Misfits) Current(now time.Time) (current map[client.TopicPartition]Misfit) {
	maps.DeleteFunc(ms.of, func(_ client.TopicPartition, m *Misfit) bool { return now.Sub(m.until) > forgetMisfit })
	for tp, m := range ms.of {
		if now.After(m.until) {
			continue
		}
		if current == nil {
			current = map[client.TopicPartition]Misfit{}
		}
		current[tp] = *m
	}
	return current
}
