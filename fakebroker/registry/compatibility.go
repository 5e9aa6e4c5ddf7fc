package registry

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// config returns the effective configuration of a subject. Its level is never empty.
func (r *Registry) config(subject string) catalog.Config {
	cfg := r.catalog.ConfigFor(subject)
	cfg.Level = cmp.Or(cfg.Level, r.cfg.Compatibility)
	return cfg
}

// maxProblems is the most reasons for an incompatibility in one response.
const maxProblems = 20

// compare returns the reasons why a new schema is incompatible with the versions of a subject.
func (r *Registry) compare(e *catalog.Entry, parsed schema.Schema, versions []*catalog.Entry, cfg catalog.Config) (problems []string) {
	level, transitive := strings.CutSuffix(cfg.Level, "_TRANSITIVE")
	if level == "NONE" {
		return nil
	}
	for _, old := range slices.Backward(versions) {
		if old.Deleted || (cfg.Group != "" && property(old, cfg.Group) != property(e, cfg.Group)) {
			continue
		}
		problems = append(problems, r.compareWithVersion(e, parsed, old, level)...)
		if !transitive || len(problems) >= maxProblems {
			break
		}
	}
	if len(problems) > maxProblems {
		more := fmt.Sprintf("and %d more", len(problems)-maxProblems)
		if len(problems) >= schema.MaxProblems {
			more = "and many more"
		}
		problems = append(problems[:maxProblems], more)
	}
	if len(problems) > 0 {
		problems = append(problems, "compatibility level: "+cfg.Level)
	}
	return problems
}

func property(e *catalog.Entry, name string) string {
	if e.Metadata == nil {
		return ""
	}
	return e.Metadata.Properties[name]
}

// compareWithVersion compares a new schema with one old version, in the directions that the level requires.
func (r *Registry) compareWithVersion(e *catalog.Entry, parsed schema.Schema, old *catalog.Entry, level string) (problems []string) {
	name := fmt.Sprintf("version %d", old.Version)
	if old.Type != e.Type {
		return []string{fmt.Sprintf("TYPE_CHANGED: %s has schema type %s; accepted: a schema of that type, or a new subject", name, old.Type)}
	}
	before, err := r.stored(old)
	if err != nil {
		return []string{fmt.Sprintf("%s cannot be read: %v", name, err)}
	}
	if level != "FORWARD" {
		for _, p := range parsed.CanRead(before) {
			problems = append(problems, p.Explain(true, name))
		}
	}
	if level != "BACKWARD" {
		for _, p := range before.CanRead(parsed) {
			problems = append(problems, p.Explain(false, name))
		}
	}
	return problems
}

// compatibilityResult is the response to a compatibility check.
type compatibilityResult struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages,omitempty"`
}

// checkCompatibility compares a schema with the version in the path. Without one, it uses the versions that the level
// requires.
func (r *Registry) checkCompatibility(q *query) (any, error) {
	subject, verbose := r.subject(q), q.flag("verbose")
	in, err := q.registration()
	if err != nil {
		return nil, err
	}
	versions := r.catalog.Versions(subject)
	if q.PathValue("version") != "" {
		version, err := q.version()
		if err != nil {
			return nil, err
		}
		found := pick(versions, version, false)
		if found == nil && version != latest {
			return nil, noVersion(version)
		}
		versions = nil
		if found != nil {
			versions = []*catalog.Entry{found}
		}
	}
	e, cfg := in.entry(subject), r.config(subject)
	parsed, err := r.canonical(e, in.normalize || (cfg.Normalize != nil && *cfg.Normalize), true)
	if err == nil {
		err = r.readBack(e, parsed)
	}
	if err != nil {
		if own := (*Error)(nil); verbose && errors.As(err, &own) {
			return compatibilityResult{Messages: []string{own.Message}}, nil
		}
		return nil, err
	}
	problems := r.compare(e, parsed, versions, cfg)
	out := compatibilityResult{Compatible: len(problems) == 0}
	if verbose {
		out.Messages = problems
	}
	return out, nil
}
