package seam

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/internal/property"
	"github.com/ottla-kafka/ottla/wire/message"
)

// SimilarTopic returns the existing topic whose name is nearest to name, for a "did you mean". It sends a Metadata
// request. The result is empty if no name is near or no broker responds.
func SimilarTopic(ctx context.Context, cl *client.Client, name string) string {
	req := message.NewMetadataRequest()
	req.Topics = nil // all
	resp, err := cl.Request(ctx, client.AnyBroker().Versions(1, 0), req)
	if err != nil {
		return ""
	}
	var names []string
	for _, t := range resp.(*message.MetadataResponse).Topics {
		if t.Name != nil && *t.Name != name && t.ErrorCode == 0 {
			names = append(names, *t.Name)
		}
	}
	return property.Nearest(name, names)
}
