package schemajson

import (
	"errors"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// IsRegistryFailure reports whether the registry is unreachable or refuses a request. Other errors of Read are the
// record's.
func IsRegistryFailure(err error) bool {
	refuses := errors.As(err, new(*registry.Error)) && !IsNotFound(err)
	return refuses || errors.As(err, new(*serde.Error)) || errors.Is(err, seam.ErrUnreachable)
}
