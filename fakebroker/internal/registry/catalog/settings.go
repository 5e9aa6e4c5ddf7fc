package catalog

import (
	"cmp"
	"strings"
)

// Mode says which changes a subject allows.
type Mode string

// The modes.
const (
	ReadWrite        Mode = "READWRITE"
	ReadOnly         Mode = "READONLY"
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	Import           Mode = "IMPORT"  // schemas come with their ids
	Forward          Mode = "FORWARD" // as Import, but only as the global mode
)

// Config is the configuration of a subject or a context, or the global one.
type Config struct {
	Alias              string    `json:"alias,omitempty"`
	AliasForDeks       string    `json:"aliasForDeks,omitempty"`
	Normalize          *bool     `json:"normalize,omitempty"`
	ValidateFields     *bool     `json:"validateFields,omitempty"`
	ValidateNewSchemas *bool     `json:"validateNewSchemas,omitempty"`
	ValidateRules      *bool     `json:"validateRules,omitempty"`
	Level              string    `json:"compatibilityLevel,omitempty"`
	Policy             string    `json:"compatibilityPolicy,omitempty"`
	Group              string    `json:"compatibilityGroup,omitempty"`
	DefaultMetadata    *Metadata `json:"defaultMetadata,omitempty"`
	OverrideMetadata   *Metadata `json:"overrideMetadata,omitempty"`
	DefaultRules       *RuleSet  `json:"defaultRuleSet,omitempty"`
	OverrideRules      *RuleSet  `json:"overrideRuleSet,omitempty"`
}

type configValue struct {
	Subject string `json:"subject,omitempty"`
	Config
}

// Levels are the compatibility levels.
var Levels = []string{"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"}

// GlobalContext is the context whose settings apply to all contexts.
const GlobalContext = ":.__GLOBAL:"

// Split returns the context and the name of a subject: ":.blue:orders" is orders in .blue. The default context is ".".
func Split(subject string) (context, name string) {
	if !strings.HasPrefix(subject, ":.") {
		return ".", subject
	}
	context, name, _ = strings.Cut(subject[1:], ":")
	return context, name
}

// Join is the reverse of Split.
func Join(context, name string) string {
	if context == "." || context == "" {
		return name
	}
	return ":" + context + ":" + name
}

// Config returns the configuration that was set for a subject itself, or nil. The empty name has the global one.
func (c *Catalog) Config(subject string) *Config {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.configs[subject]
}

// Mode returns the mode that was set for a subject itself, or "". The empty name has the global one.
func (c *Catalog) Mode(subject string) Mode {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.modes[subject]
}

// settingScopes returns the names whose settings apply to a subject, the most specific first.
func settingScopes(subject string) []string {
	context, _ := Split(subject)
	return []string{subject, Join(context, ""), GlobalContext}
}

// ConfigFor returns a subject's own or inherited configuration. Its level is empty if none was set.
func (c *Catalog) ConfigFor(subject string) Config {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, name := range settingScopes(subject) {
		if found := c.configs[name]; found != nil {
			out := *found
			if all := c.configs[""]; all != nil && name == subject { // a subject that sets one thing inherits the others
				out.inherit(all)
			}
			return out
		}
	}
	return Config{}
}

func (c *Config) inherit(all *Config) {
	c.Level = cmp.Or(c.Level, all.Level)
	c.Group = cmp.Or(c.Group, all.Group)
	c.Normalize = cmp.Or(c.Normalize, all.Normalize)
	c.DefaultMetadata = cmp.Or(c.DefaultMetadata, all.DefaultMetadata)
	c.OverrideMetadata = cmp.Or(c.OverrideMetadata, all.OverrideMetadata)
	c.DefaultRules = cmp.Or(c.DefaultRules, all.DefaultRules)
	c.OverrideRules = cmp.Or(c.OverrideRules, all.OverrideRules)
}

// ModeFor returns a subject's own or inherited mode. A global READONLY_OVERRIDE wins over any other.
func (c *Catalog) ModeFor(subject string) Mode {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.modes[GlobalContext] == ReadOnlyOverride || c.modes[""] == ReadOnlyOverride {
		return ReadOnlyOverride
	}
	for _, name := range settingScopes(subject) {
		if m := c.modes[name]; m != "" {
			return m
		}
	}
	return ReadWrite
}
