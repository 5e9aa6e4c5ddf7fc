package registry

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
)

// Config holds the settings of a registry. Options change it.
type Config struct {
	// Topic stores the schemas. Registries with the same topic serve the same schemas.
	Topic string
	// Compatibility is the default compatibility level.
	Compatibility string
	// Logger gets warnings, such as for records of the topic that cannot be parsed. Nil: slog.Default.
	Logger *slog.Logger
}

// Option changes the settings of a registry.
type Option func(*Config)

// Topic sets the topic that stores the schemas. The default is _schemas.
func Topic(name string) Option { return func(c *Config) { c.Topic = name } }

// Compatibility sets the default compatibility level: NONE, BACKWARD, FORWARD or FULL. The last three may end with
// _TRANSITIVE. The default is BACKWARD.
func Compatibility(level string) Option { return func(c *Config) { c.Compatibility = level } }

// Logger sets the logger. Without it, warnings go to slog.Default.
func Logger(l *slog.Logger) Option { return func(c *Config) { c.Logger = l } }

func newConfig(opts []Option) (Config, error) {
	c := Config{Topic: "_schemas", Compatibility: "BACKWARD"}
	for _, o := range opts {
		o(&c)
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if !slices.Contains(catalog.Levels, c.Compatibility) {
		return c, fmt.Errorf("registry: Compatibility %q is unknown: use one of %s", c.Compatibility, strings.Join(catalog.Levels, ", "))
	}
	return c, nil
}
