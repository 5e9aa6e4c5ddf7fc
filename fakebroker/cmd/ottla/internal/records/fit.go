package records

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	browse "github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// checkFlag is the flag of each command that writes new records.
type checkFlag struct {
	NoSchemaCheck bool `group:"Schema registry" help:"Write records even if they have no schema of the topic's subjects. In a dump, accept the schema ids of another cluster."`
}

// checkingRegistry returns the registry whose subjects the records must fit. It is nil with the flag, and if no source
// names a registry for the cluster.
func (f checkFlag) checkingRegistry(c *cli.Connection, io cli.Streams) (*seam.Client, error) {
	if f.NoSchemaCheck {
		return nil, nil
	}
	r, err := c.NamedRegistryClient(io)
	if err != nil {
		return nil, fmt.Errorf("%w\nottla: %s", err, withoutRegistry)
	}
	if r == nil {
		return nil, nil
	}
	return seam.Wrap(r), nil
}

const withoutRegistry = "to write without asking the registry, add --no-schema-check"

// newFit returns the check for the records that enter a topic. schemas may be nil.
func (f checkFlag) newFit(s *cli.Session, schemas *seam.Client, topic admin.Topic) *browse.Fit {
	if f.NoSchemaCheck {
		schemas = nil
	}
	warn := func(format string, args ...any) { s.Notef("warning: "+format, args...) }
	return browse.Source{Client: s.Client, Registry: schemas}.Fit(topic.Name, len(topic.Partitions), warn)
}

// parsePartitioner returns the partitioner that --partitioner names, or nil without the flag.
func parsePartitioner(name string) (partition.Partitioner, error) {
	by := browse.PartitionerNamed(name)
	if name != "" && by == nil {
		return nil, cli.Usagef("--partitioner takes java, librdkafka or sarama, not %q", name)
	}
	return by, nil
}

// choosePartitioner gives the check and the session's producer the same partitioner: that of the flag, of the
// properties, or else of the topic's keys.
func choosePartitioner(ctx context.Context, s *cli.Session, fit *browse.Fit, ofFlag partition.Partitioner) {
	switch {
	case ofFlag != nil:
		fit.Partitioner, fit.IsKnown = ofFlag, true
	case s.Sets("partitioner.class", "partitioner"):
		fit.Partitioner, fit.IsKnown = s.Producer.Partitioner, true
	default:
		if name := fit.FindPartitioner(ctx); name != "" && name != "java" {
			s.Notef("the topic's keys fit the partitioner of %s, so the new ones get it too", name)
		}
	}
	s.Producer.Partitioner = fit.Partitioner
}

// otherPartitioners goes with each advice that may lead to Java's partitioner.
const otherPartitioners = "if the topic's writers do not use Java's partitioner, also add --partitioner librdkafka or --partitioner sarama"

// explainMisfit adds the flags that allow a record to an error of Fit.Check. cure says how it gets the right schema.
func explainMisfit(err error, cure string) error {
	switch {
	case err == nil || errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, browse.ErrMisplaced):
		return fmt.Errorf("%w: add --repartition to let the keys decide, or --keep-partitions", err)
	case errors.Is(err, browse.ErrUnplaced):
		return fmt.Errorf("%w\nottla: if a partition has a value of it, write to that one with 'ottla produce -p'. "+
			"Otherwise name the partitioner of the key's writer: add --partitioner java, librdkafka or sarama", err)
	case errors.Is(err, browse.ErrSchema):
		return fmt.Errorf("%w\nottla: %s. To write it as it is, add --no-schema-check", err, cure)
	}
	return fmt.Errorf("%w\nottla: %s", explainUnreachable(err), withoutRegistry)
}
