package seam

import "github.com/ottla-kafka/ottla/consumer/internal/machine"

// Aborted is a transaction that a Fetch response lists as aborted.
type Aborted = machine.Aborted

// NewAbortedFilter lets the console's pages skip aborted records as a consumer does.
var NewAbortedFilter = machine.NewAbortedFilter
