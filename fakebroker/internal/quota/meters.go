package quota

import "time"

// maxMeters limits the number of measured clients. At the limit, all measurements restart from zero.
const maxMeters = 10_000

// Meters measures what clients consume and computes their throttle times. It is not safe for concurrent use.
type Meters struct {
	Windows   Windows // of bytes and request time
	Mutations Windows // of controller mutations
	Limits    Limits

	rates   map[meterKey]*rate
	buckets map[Entity]*bucket
}

type meterKey struct {
	key   string
	whose Entity
}

// Consume records a client's usage and returns its throttle time. amount is in bytes for ProducerByteRate and
// ConsumerByteRate, and in percent of a second for RequestTime.
func (m *Meters) Consume(key, user, clientID string, amount float64, now time.Time) time.Duration {
	limit, whose, ok := m.Limits.Of(key, user, clientID)
	if !ok {
		return 0
	}
	r := meterOf(&m.rates, meterKey{key, whose})
	r.record(m.Windows, amount, now.UnixMilli())
	wait := r.throttle(m.Windows, limit, now.UnixMilli())
	if key == RequestTime {
		wait = min(wait, m.Windows.Size)
	}
	return wait
}

// Mutate records partitions that a client creates or deletes (KIP-599). With strict, it refuses them while the client
// is throttled.
func (m *Meters) Mutate(user, clientID string, partitions int, strict bool, now time.Time) (wait time.Duration, refused bool) {
	limit, whose, ok := m.Limits.Of(MutationRate, user, clientID)
	if !ok {
		return 0, false
	}
	return meterOf(&m.buckets, whose).take(m.Mutations, limit, float64(partitions), strict, now.UnixMilli())
}

func meterOf[K comparable, M any](meters *map[K]*M, key K) *M {
	if m := (*meters)[key]; m != nil {
		return m
	}
	if *meters == nil || len(*meters) >= maxMeters {
		*meters = make(map[K]*M)
	}
	m := new(M)
	(*meters)[key] = m
	return m
}
