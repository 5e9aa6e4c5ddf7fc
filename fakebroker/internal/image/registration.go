package image

import (
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/wire"
)

// SecurityProtocol is how a listener is secured, in Apache Kafka's numbers.
type SecurityProtocol int16

// The security protocols.
const (
	Plaintext     SecurityProtocol = 0
	SSL           SecurityProtocol = 1
	SASLPlaintext SecurityProtocol = 2
	SASLSSL       SecurityProtocol = 3
)

// String returns Kafka's name, such as SASL_SSL.
func (p SecurityProtocol) String() string {
	if p < Plaintext || p > SASLSSL {
		return fmt.Sprintf("security protocol %d", int16(p))
	}
	return [...]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}[p]
}

// TLS reports whether connections are encrypted.
func (p SecurityProtocol) TLS() bool { return p == SSL || p == SASLSSL }

// SASL reports whether clients log in.
func (p SecurityProtocol) SASL() bool { return p == SASLPlaintext || p == SASLSSL }

// Endpoint is where a listener of a node can be reached.
type Endpoint struct {
	Listener string
	Host     string
	Port     uint16
	Security SecurityProtocol
}

// FeatureRange is the range of levels of a feature that a node supports.
type FeatureRange struct {
	Name     string
	Min, Max int16
}

// Broker is a broker's registration. It is immutable once it is part of an Image.
type Broker struct {
	ID                   int32
	Epoch                int64 // every restart gets a new one: an offset of the metadata log
	Registered           int64 // offset of the newest registration record; above Epoch if its request wrote other records first
	IncarnationID        wire.UUID
	Endpoints            []Endpoint
	Features             []FeatureRange
	Rack                 *string
	Fenced               bool // registered, but not active yet or any more
	InControlledShutdown bool
	Directories          []wire.UUID // its log dirs
	CordonedDirectories  []wire.UUID // log dirs that take no new partitions; nil if never reported
}

// Endpoint returns the broker's endpoint on a listener.
func (b *Broker) Endpoint(listener string) (Endpoint, bool) {
	for _, e := range b.Endpoints {
		if e.Listener == listener {
			return e, true
		}
	}
	return Endpoint{}, false
}

// Reserved directory ids, which describe a replica's state instead of naming a log dir (KIP-858).
var (
	DirMigrating  = wire.UUID{}      // the log dir was never reported
	DirUnassigned = wire.UUID{15: 1} // the broker chooses one
	DirLost       = wire.UUID{15: 2} // the log dir is gone for good
)

// ReservedDir reports whether an id can never be that of a log dir: the first hundred ids are kept for such meanings.
func ReservedDir(id wire.UUID) bool {
	return [15]byte(id[:15]) == [15]byte{} && id[15] < 100
}

// HasOnlineDir reports whether a replica in this log dir can be used. Brokers of old metadata versions name no log dirs.
func (b *Broker) HasOnlineDir(id wire.UUID) bool {
	switch id {
	case DirMigrating, DirUnassigned:
		return true
	case DirLost:
		return false
	}
	return len(b.Directories) == 0 || slices.Contains(b.Directories, id)
}

// Active reports whether the broker may lead partitions and join ISRs.
func (b *Broker) Active() bool { return !b.Fenced && !b.InControlledShutdown }

// Controller is a controller's registration. It is immutable once it is part of an Image.
type Controller struct {
	ID               int32
	IncarnationID    wire.UUID
	ZkMigrationReady bool
	Endpoints        []Endpoint
	Features         []FeatureRange
}
