package seam

import (
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/internal/hooks"
)

// SharedOf returns the client's one value of type T, which begins as the zero value. Roles of one client find each
// other through it. T has to be safe for concurrent use.
func SharedOf[T any](cl *client.Client) *T {
	return hooks.SharedOf(cl, (*T)(nil), new(T)).(*T)
}
