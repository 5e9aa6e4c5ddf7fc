package seam

import (
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/internal/core"
)

// LivenessFrom makes Client.Live call check, until stop is called. check returns an error only if a restart of the
// program may help, and must not block.
func LivenessFrom(cl *client.Client, check func() error) (stop func()) {
	return core.AddSource(core.LivenessOf(MeterOf(cl)), func() []error { return []error{check()} })
}
