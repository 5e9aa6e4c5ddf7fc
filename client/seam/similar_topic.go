package seam

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/internal/hooks"
)

// SimilarTopic returns the existing topic whose name is nearest to name, for a "did you mean". It sends a Metadata
// request. The result is empty if no name is near or no broker responds.
func SimilarTopic(ctx context.Context, cl *client.Client, name string) string {
	return hooks.SimilarTopic(ctx, cl, name)
}
