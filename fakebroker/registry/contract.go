package registry

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
)

// versionProperty is a property of the metadata that the registry keeps equal to the version.
const versionProperty = "confluent:version"

// complete fills in what a new schema inherits from the previous version and from the configuration. next is its
// version, and requested is the version in the request, or 0.
func complete(e *catalog.Entry, cfg catalog.Config, before *catalog.Entry, requested, next int) {
	if before != nil && e.Schema == "" {
		e.Schema = before.Schema
		e.Type = before.Type
		e.References = before.References
	}
	inheritContract(e, cfg, before)
	hasVersion := e.Metadata != nil && e.Metadata.Properties[versionProperty] != ""
	if next > 0 && (requested != 0 || hasVersion) {
		m := catalog.Metadata{}
		if e.Metadata != nil {
			m = *e.Metadata
		}
		m.Properties = merged(m.Properties, map[string]string{versionProperty: strconv.Itoa(next)})
		e.Metadata = &m
	}
}

// inheritContract gives a schema without metadata or rules those of the previous version. It then applies the defaults
// and overrides of the configuration.
func inheritContract(e *catalog.Entry, cfg catalog.Config, before *catalog.Entry) {
	if before != nil {
		e.Metadata = cmp.Or(e.Metadata, before.Metadata)
		e.Rules = cmp.Or(e.Rules, before.Rules)
	}
	e.Metadata = mergeMetadata(mergeMetadata(cfg.DefaultMetadata, e.Metadata), cfg.OverrideMetadata)
	e.Rules = mergeRules(mergeRules(cfg.DefaultRules, e.Rules), cfg.OverrideRules)
}

func merged[V any](old, over map[string]V) map[string]V {
	out := maps.Clone(old)
	if out == nil {
		return over
	}
	maps.Copy(out, over)
	return out
}

func mergeMetadata(old, over *catalog.Metadata) *catalog.Metadata {
	if old == nil || over == nil {
		return cmp.Or(over, old)
	}
	return &catalog.Metadata{Tags: merged(old.Tags, over.Tags), Properties: merged(old.Properties, over.Properties),
		Sensitive: slices.Compact(slices.Sorted(slices.Values(slices.Concat(old.Sensitive, over.Sensitive))))}
}

func mergeRules(old, over *catalog.RuleSet) *catalog.RuleSet {
	if old == nil || over == nil {
		return cmp.Or(over, old)
	}
	return &catalog.RuleSet{MigrationRules: mergeList(old.MigrationRules, over.MigrationRules), DomainRules: mergeList(old.DomainRules, over.DomainRules),
		EncodingRules: mergeList(old.EncodingRules, over.EncodingRules), EnableAt: cmp.Or(over.EnableAt, old.EnableAt)}
}

// mergeList joins two lists of rules. A rule in over replaces an old one with the same name.
func mergeList(old, over []catalog.Rule) []catalog.Rule {
	out := slices.DeleteFunc(slices.Clone(old), func(r catalog.Rule) bool {
		return slices.ContainsFunc(over, func(o catalog.Rule) bool { return o.Name == r.Name })
	})
	return append(out, over...)
}

// sameContract reports whether two schemas have the same metadata and rules, apart from versionProperty.
func sameContract(a, b *catalog.Entry) bool {
	return reflect.DeepEqual(plain(a.Metadata), plain(b.Metadata)) && reflect.DeepEqual(a.Rules, b.Rules)
}

func plain(m *catalog.Metadata) catalog.Metadata {
	if m == nil {
		return catalog.Metadata{}
	}
	out := *m
	out.Properties = maps.Clone(m.Properties)
	delete(out.Properties, versionProperty)
	if len(out.Properties) == 0 {
		out.Properties = nil
	}
	return out
}

// checkRules validates the rules of a request.
func checkRules(s *catalog.RuleSet) error {
	if s == nil {
		return nil
	}
	seen := map[string]bool{}
	for kind, list := range map[string][]catalog.Rule{"migrationRules": s.MigrationRules, "domainRules": s.DomainRules, "encodingRules": s.EncodingRules} {
		for _, rule := range list {
			modes := []string{"", "WRITE", "READ", "WRITEREAD"}
			if kind == "migrationRules" {
				modes = []string{"", "UPGRADE", "DOWNGRADE", "UPDOWN"}
			}
			switch {
			case rule.Name == "":
				return fail(invalidRules, "A rule of %s has no name", kind)
			case seen[rule.Name]:
				return fail(invalidRules, "Two rules are called '%s'", rule.Name)
			case rule.Type == "":
				return fail(invalidRules, "The rule '%s' has no type", rule.Name)
			case !slices.Contains(modes, rule.Mode):
				return fail(invalidRules, "The rule '%s' of %s has mode %s: use %s, %s or %s", rule.Name, kind, rule.Mode, modes[1], modes[2], modes[3])
			}
			seen[rule.Name] = true
		}
	}
	return nil
}
