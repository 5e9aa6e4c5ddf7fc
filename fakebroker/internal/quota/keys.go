package quota

import (
	"cmp"
	"maps"
	"slices"
)

// The keys of quotas, as Apache Kafka names them.
const (
	ProducerByteRate = "producer_byte_rate"       // bytes a second
	ConsumerByteRate = "consumer_byte_rate"       // bytes a second
	RequestTime      = "request_percentage"       // of one thread's time
	MutationRate     = "controller_mutation_rate" // partitions created or deleted a second
	ConnectionRate   = "connection_creation_rate" // connections a second
)

// Kind is the type of a quota's value.
type Kind int8

// The value types of quotas.
const (
	Fraction Kind = iota // any positive number
	Int                  // a whole number up to 2^31-1
	Long                 // a whole number
)

var (
	clientKeys = map[string]Kind{ProducerByteRate: Long, ConsumerByteRate: Long, RequestTime: Fraction, MutationRate: Fraction}
	ipKeys     = map[string]Kind{ConnectionRate: Int}
)

// inOrder lists the quota keys in the order of responses. Apache Kafka has no fixed one: it follows a hash map, whose
// size depends on the earlier changes.
var inOrder = []string{RequestTime, ProducerByteRate, ConsumerByteRate, MutationRate, ConnectionRate}

// KeysOf returns the keys of values in the order of responses. Unknown keys come last.
func KeysOf(values map[string]float64) []string {
	place := func(key string) int {
		if i := slices.Index(inOrder, key); i >= 0 {
			return i
		}
		return len(inOrder)
	}
	return slices.SortedFunc(maps.Keys(values), func(a, b string) int { return cmp.Or(cmp.Compare(place(a), place(b)), cmp.Compare(a, b)) })
}

// Keys returns the quotas that an entity can have. The map must not be changed.
func Keys(e Entity) map[string]Kind {
	if e.IP.Set {
		return ipKeys
	}
	return clientKeys
}
