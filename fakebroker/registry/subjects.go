package registry

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
)

// pick returns one version of a list, or nil. deleted allows a soft deleted version, but never as the latest.
func pick(versions []*catalog.Entry, version int, deleted bool) *catalog.Entry {
	for _, e := range slices.Backward(versions) {
		isLatest := version == latest && !e.Deleted
		isWanted := e.Version == version && (deleted || !e.Deleted)
		if isLatest || isWanted {
			return e
		}
	}
	return nil
}

// has reports whether a subject has a version. deleted says whether soft deleted ones count.
func has(versions []*catalog.Entry, deleted bool) bool {
	return slices.ContainsFunc(versions, func(e *catalog.Entry) bool { return deleted || !e.Deleted })
}

// shown filters versions by the request's parameters deleted and deletedOnly.
func (q *query) shown(versions []*catalog.Entry) []*catalog.Entry {
	only, too := q.flag("deletedOnly", "deleted_only"), q.flag("deleted")
	return slices.DeleteFunc(slices.Clone(versions), func(e *catalog.Entry) bool { return (only && !e.Deleted) || (!only && !too && e.Deleted) })
}

func (r *Registry) listSubjects(q *query) (any, error) {
	names := r.catalog.Subjects(q.subjectPrefix())
	only := q.flag("deletedOnly", "deleted_only")
	names = slices.DeleteFunc(names, func(s string) bool {
		versions := r.catalog.Versions(s)
		return (only && has(versions, false)) || len(q.shown(versions)) == 0
	})
	return page(q, names), nil
}

func (r *Registry) listVersions(q *query) (any, error) {
	subject := r.subject(q)
	versions := r.catalog.Versions(subject)
	if !has(versions, q.flag("deleted", "deletedOnly", "deleted_only")) {
		return nil, noSubject(subject)
	}
	var out []int
	for _, e := range q.shown(versions) {
		if e.Deleted && q.flag("deletedAsNegative") {
			out = append(out, -e.Version)
		} else {
			out = append(out, e.Version)
		}
	}
	return page(q, out), nil
}

// findInAnyContext returns the entry that fits selects among a subject's versions. For a subject of the default
// context, it then tries the same name in each other context.
func (r *Registry) findInAnyContext(subject string, fits func(versions []*catalog.Entry) *catalog.Entry) *catalog.Entry {
	if e := fits(r.catalog.Versions(subject)); e != nil {
		return e
	}
	if context, _ := catalog.Split(subject); context == "." {
		for _, other := range r.catalog.Contexts()[1:] {
			if e := fits(r.catalog.Versions(catalog.Join(other, subject))); e != nil {
				return e
			}
		}
	}
	return nil
}

// get returns the version that the path names.
func (r *Registry) get(q *query, deleted bool) (*catalog.Entry, error) {
	subject := r.subject(q)
	version, err := q.version()
	if err != nil {
		return nil, err
	}
	e := r.findInAnyContext(subject, func(versions []*catalog.Entry) *catalog.Entry { return pick(versions, version, deleted) })
	switch {
	case e != nil:
		return e, nil
	case !has(r.catalog.Versions(subject), deleted):
		return nil, noSubject(subject)
	}
	return nil, noVersion(version)
}

func (r *Registry) version(q *query) (any, error) {
	e, err := r.get(q, q.flag("deleted"))
	if err != nil {
		return nil, err
	}
	return r.formatted(q, e)
}

func (r *Registry) versionSchema(q *query) (any, error) {
	e, err := r.get(q, q.flag("deleted"))
	if err == nil {
		e, err = r.formatted(q, e)
	}
	if err != nil {
		return nil, err
	}
	return rawText(e.Schema), nil
}

// formatted returns the entry with its schema in the form that the parameter "format" names.
func (r *Registry) formatted(q *query, e *catalog.Entry) (*catalog.Entry, error) {
	form := q.URL.Query().Get("format")
	if form == "" {
		return e, nil
	}
	s, err := r.stored(e)
	if err != nil {
		return nil, err
	}
	out := *e
	out.Schema = s.Format(form)
	return &out, nil
}

func (r *Registry) referencedBy(q *query) (any, error) {
	e, err := r.get(q, true)
	if err != nil {
		return nil, err
	}
	var ids []int
	for _, by := range r.catalog.ReferencedBy(e.Subject, e.Version, q.flag("deleted")) {
		ids = append(ids, by.ID)
	}
	return page(q, slices.Compact(ids)), nil
}

// postVersion adds a schema to a subject, or returns the version that has it already.
func (r *Registry) postVersion(q *query) (any, error) {
	in, err := q.registration()
	if err != nil {
		return nil, err
	}
	subject := r.subject(q)
	if err := checkSubject(subject); err != nil {
		return nil, err
	}

	var e *catalog.Entry
	err = r.update(q.Context(), func() (records []catalog.Record, err error) {
		e, records, err = r.proposal(subject, in)
		return records, err
	})
	if err != nil {
		return nil, err
	}
	if e.Rules != nil {
		r.rules.Do(func() {
			r.cfg.Logger.Warn("the registry stores the rules of data contracts, and does not execute them", "subject", subject)
		})
	}

	out := *e
	out.Subject = ""
	return &out, nil
}

// lookUp finds the version of a subject that has a schema.
func (r *Registry) lookUp(q *query) (any, error) {
	subject, deleted := r.subject(q), q.flag("deleted")
	in, err := q.registration()
	if err != nil {
		return nil, err
	}
	if in.Schema == "" {
		return nil, fail(invalidSchema, "Empty schema")
	}
	cfg := r.config(subject)
	first := in.entry(subject)
	sent, err := r.canonical(first, in.normalize || (cfg.Normalize != nil && *cfg.Normalize), false)
	if err != nil {
		return nil, err
	}
	found := r.findInAnyContext(subject, func(versions []*catalog.Entry) *catalog.Entry {
		e := *first
		parsed, err := r.canonical(&e, false, false)
		if err != nil {
			return nil
		}
		if e.Schema == sent.Canonical() {
			parsed = sent // it knows whether it was a descriptor
		}
		if found := r.find(&e, parsed, versions, deleted); found != nil {
			return found
		}
		inheritContract(&e, cfg, pick(versions, latest, false)) // as registering it would do
		e.GUID = e.Fingerprint()
		return r.find(&e, parsed, versions, deleted)
	})
	switch {
	case found != nil:
		return r.formatted(q, found)
	case !has(r.catalog.Versions(subject), deleted):
		return nil, noSubject(subject)
	}
	return nil, fail(schemaNotFound, "Schema not found")
}

func (r *Registry) latestWithMetadata(q *query) (any, error) {
	subject, deleted := r.subject(q), q.flag("deleted")
	keys, values := q.URL.Query()["key"], q.URL.Query()["value"]
	versions := r.catalog.Versions(subject)
	for _, e := range slices.Backward(versions) {
		fits := (deleted || !e.Deleted) && e.Metadata != nil
		for i := range min(len(keys), len(values)) {
			fits = fits && e.Metadata.Properties[keys[i]] == values[i]
		}
		if fits {
			return r.formatted(q, e)
		}
	}
	if !has(versions, deleted) {
		return nil, noSubject(subject)
	}
	return nil, fail(schemaNotFound, "Schema not found")
}
