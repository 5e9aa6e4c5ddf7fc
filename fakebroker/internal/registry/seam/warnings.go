package seam

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/avro"
)

// Warnings describes the changes from a subject's latest version that a registry accepts, although they change values:
// other logical types in Avro. If it cannot compare the two schemas, that is the warning.
func (c *Client) Warnings(ctx context.Context, subject string, draft Version) []string {
	if draft.Kind() != "AVRO" {
		return nil
	}
	draft.Subject = subject // for the context of its references
	changes, err := c.changedMeanings(ctx, draft)
	if err != nil {
		return []string{fmt.Sprintf("the logical types were not compared: %v", err)}
	}
	for i := range changes {
		changes[i] += ": Java's readers keep the old bytes, and may get other values; add a new field instead"
	}
	return changes
}

func (c *Client) changedMeanings(ctx context.Context, draft Version) ([]string, error) {
	latest, err := c.Version(ctx, draft.Subject, "latest")
	if err != nil || latest.Kind() != "AVRO" {
		return nil, err
	}
	var parsed [2]*avro.Schema
	for i, v := range []Version{draft, latest} {
		imports, err := c.imports(ctx, v)
		if err != nil {
			return nil, err
		}
		parsed[i], err = avro.Stored(v.Schema, imports)
		if err != nil {
			return nil, err
		}
	}
	return parsed[0].ChangedMeanings(parsed[1])
}
