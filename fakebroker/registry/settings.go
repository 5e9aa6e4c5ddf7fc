package registry

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
)

func (r *Registry) getConfig(q *query) (any, error) {
	subject := q.subject()
	own := r.catalog.Config(subject)
	named := subject != "" && subject != catalog.GlobalContext
	if own == nil && named && !q.flag("defaultToGlobal") {
		return nil, fail(noOwnConfig, "Subject '%s' does not have subject-level compatibility configured", subject)
	}
	return r.config(subject), nil
}

// putConfig changes the settings that the body names. null removes a setting.
func (r *Registry) putConfig(q *query) (any, error) {
	subject, changes := q.subject(), map[string]json.RawMessage{}
	if err := q.body(&changes); err != nil {
		return nil, err
	}
	sent := maps.Clone(changes)
	if level, ok := sent["compatibility"]; ok {
		delete(sent, "compatibility")
		sent["compatibilityLevel"] = level
	}
	err := r.update(q.Context(), func() ([]catalog.Record, error) {
		if err := r.writable(subject); err != nil {
			return nil, err
		}
		next, err := changed(r.catalog.Config(subject), sent, q)
		if err != nil {
			return nil, err
		}
		return []catalog.Record{catalog.PutConfig(subject, next)}, nil
	})
	return changes, err
}

// changed returns a configuration with the sent fields replaced, and validates it.
func changed(old *catalog.Config, sent map[string]json.RawMessage, q *query) (*catalog.Config, error) {
	members := map[string]json.RawMessage{}
	if old != nil {
		b, _ := json.Marshal(old) // each of these values came from JSON
		_ = json.Unmarshal(b, &members)
	}
	for name, value := range sent {
		members[name] = value
		if string(value) == "null" {
			delete(members, name)
		}
	}
	b, _ := json.Marshal(members)
	next := &catalog.Config{}
	if err := q.decode(b, next); err != nil {
		return nil, fail(unprocessable, "Not a configuration: %s", strings.TrimPrefix(err.Error(), "json: "))
	}
	next.Level = strings.ToUpper(next.Level)
	if next.Level != "" && !slices.Contains(catalog.Levels, next.Level) {
		return nil, fail(invalidLevel, "Invalid compatibility level %s. Valid values are %s", next.Level, strings.Join(catalog.Levels, ", "))
	}
	if err := checkRules(next.DefaultRules); err != nil {
		return nil, err
	}
	return next, checkRules(next.OverrideRules)
}

func (r *Registry) deleteConfig(q *query) (any, error) {
	subject := q.subject()
	var old catalog.Config
	err := r.update(q.Context(), func() ([]catalog.Record, error) {
		own := r.catalog.Config(subject)
		if own == nil && subject != "" {
			return nil, noSubject(subject)
		}
		if err := r.writable(subject); err != nil {
			return nil, err
		}
		old = r.config(subject)
		if own == nil {
			return nil, nil
		}
		return []catalog.Record{catalog.PutConfig(subject, nil)}, nil
	})
	return old, err
}

// modeBody is the body of requests and responses about a mode.
type modeBody struct {
	Mode catalog.Mode `json:"mode"`
}

func (r *Registry) getMode(q *query) (any, error) {
	subject := q.subject()
	named := subject != "" && subject != catalog.GlobalContext
	if r.catalog.Mode(subject) == "" && named && !q.flag("defaultToGlobal") {
		return nil, fail(noOwnMode, "Subject '%s' does not have subject-level mode configured", subject)
	}
	return modeBody{r.catalog.ModeFor(subject)}, nil
}

var modes = []catalog.Mode{catalog.ReadWrite, catalog.ReadOnly, catalog.ReadOnlyOverride, catalog.Import, catalog.Forward}

func (r *Registry) putMode(q *query) (any, error) {
	subject := q.subject()
	var in modeBody
	if err := q.body(&in); err != nil {
		return nil, err
	}
	in.Mode = catalog.Mode(strings.ToUpper(string(in.Mode)))
	if in.Mode != "" && !slices.Contains(modes, in.Mode) {
		return nil, fail(invalidMode, "Invalid mode %s. Valid values are READWRITE, READONLY, READONLY_OVERRIDE, IMPORT and FORWARD", in.Mode)
	}
	if in.Mode == catalog.Forward && subject != "" && subject != catalog.GlobalContext {
		return nil, fail(invalidMode, "Forward mode only supported on global level")
	}
	err := r.update(q.Context(), func() (records []catalog.Record, err error) {
		if in.Mode == catalog.Import && r.catalog.ModeFor(subject) != catalog.Import && !q.flag("force") {
			records, err = r.purgeForImport(subject)
			if err != nil {
				return nil, err
			}
		}
		return append(records, catalog.PutMode(subject, in.Mode)), nil
	})
	return in, err
}

// purgeForImport returns the records that hard delete all soft deleted versions, because imported schemas bring their
// own ids. It fails if a version is not deleted.
func (r *Registry) purgeForImport(subject string) (records []catalog.Record, err error) {
	for _, s := range r.catalog.Below(subject) {
		versions := r.catalog.Versions(s)
		if has(versions, false) {
			return nil, fail(notPermitted, "Cannot import since found existing subjects, such as '%s': delete them, or set force=true", s)
		}
		for _, e := range versions {
			if err := r.checkNotReferenced(e, true, ""); err != nil {
				return nil, err
			}
		}
		records = append(records, r.removal(s, versions, nil)...)
	}
	return records, nil
}

func (r *Registry) deleteMode(q *query) (any, error) {
	subject := q.subject()
	var old modeBody
	err := r.update(q.Context(), func() (records []catalog.Record, err error) {
		names := []string{subject}
		if q.flag("recursive") {
			names = append(names, r.catalog.Below(subject)...)
		} else if r.catalog.Mode(subject) == "" && subject != "" {
			return nil, noSubject(subject)
		}
		old.Mode = r.catalog.ModeFor(subject)
		for _, name := range slices.Compact(names) {
			if r.catalog.Mode(name) != "" {
				records = append(records, catalog.PutMode(name, ""))
			}
		}
		return records, nil
	})
	return old, err
}

func (r *Registry) listContexts(q *query) (any, error) {
	prefix := q.URL.Query().Get("contextPrefix")
	return page(q, slices.DeleteFunc(r.catalog.Contexts(), func(c string) bool { return !strings.HasPrefix(c, prefix) })), nil
}

// deleteContext deletes a context that has no subjects.
func (r *Registry) deleteContext(q *query) (any, error) {
	context := strings.Trim(q.PathValue("context"), ":")
	err := r.update(q.Context(), func() ([]catalog.Record, error) {
		if left := r.catalog.Below(catalog.Join(context, "")); len(left) > 0 {
			return nil, fail(contextNotEmpty, "The context '%s' is not empty: delete subject '%s' for good first", context, left[0])
		}
		if !slices.Contains(r.catalog.Contexts()[1:], context) {
			return nil, nil
		}
		return []catalog.Record{catalog.RemoveContext(context)}, nil
	})
	return nothing{}, err
}
