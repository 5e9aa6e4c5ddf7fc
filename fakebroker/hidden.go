package fakebroker

import "github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"

// A hidden is a pointer into the broker's internals, or nil. Its field says to which type.
//
// To compile a user's test, Go reads every type that Cluster can reach through fields and through the signatures of
// methods, private ones too. It compiles each generic type among them again, such as every atomic.Pointer. So Cluster
// must not reach the node, the server, the logs or the metadata image. Fields hold them as a hidden, and code that has
// them in its signature is a function, not a method. TestUsersCompileFewFunctions checks the result.
type hidden any

// reveal returns the pointer in h.
func reveal[T any](h hidden) *T {
	if h == nil {
		return nil
	}
	return h.(*T)
}

// metadataOf returns the driver of a broker's metadata while its node starts or runs, and otherwise nil.
func metadataOf(b *broker) *driver.Driver { return reveal[driver.Driver](b.metadata.Load()) }

func setMetadata(b *broker, d *driver.Driver) { b.metadata.Store(d) }
