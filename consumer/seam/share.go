package seam

import (
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
)

// KeepGroupConfigs is an option for a tool that visits the share group of a service. The member then sets none of the
// group's configs.
func KeepGroupConfigs(c *consumer.Config) { hooks.Of.KeepGroupConfigs(c) }
