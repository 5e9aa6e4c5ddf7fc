package registry

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
)

// writable returns an error if the subject is in a read-only mode.
func (r *Registry) writable(subject string) error {
	if m := r.catalog.ModeFor(subject); m == catalog.ReadOnly || m == catalog.ReadOnlyOverride {
		return fail(notPermitted, "Subject %s is in read-only mode", subject)
	}
	return nil
}

// checkNotReferenced returns an error if a schema refers to e. It ignores schemas of the subject with, which is being
// deleted, too.
func (r *Registry) checkNotReferenced(e *catalog.Entry, permanent bool, with string) error {
	for _, by := range r.catalog.ReferencedBy(e.Subject, e.Version, permanent) {
		if by.Subject != with {
			return fail(isReferenced,
				"One or more references exist to the schema {subject=%s,version=%d}: delete subject %s version %d first",
				e.Subject, e.Version, by.Subject, by.Version)
		}
	}
	return nil
}

// removal returns the records that hard delete the versions in gone. versions are all versions of the subject. If none
// is left, the subject's mode and configuration are deleted, too.
func (r *Registry) removal(subject string, gone, versions []*catalog.Entry) (records []catalog.Record) {
	context, _ := catalog.Split(subject)
	for _, e := range slices.Backward(gone) {
		records = append(records, catalog.Remove(subject, e.Version))
		if e.ID == r.catalog.LastID(context) {
			// Otherwise a restart would assign the id again.
			records = append(records, r.catalog.PutContext(context, e.ID))
		}
	}
	if len(gone) == len(versions) {
		if r.catalog.Mode(subject) != "" {
			records = append(records, catalog.PutMode(subject, ""))
		}
		if r.catalog.Config(subject) != nil {
			records = append(records, catalog.PutConfig(subject, nil))
		}
	}
	return records
}

func (r *Registry) deleteVersion(q *query) (any, error) {
	subject, permanent := r.subject(q), q.flag("permanent")
	version, err := q.version()
	if err != nil {
		return nil, err
	}
	var out int
	err = r.update(q.Context(), func() ([]catalog.Record, error) {
		versions := r.catalog.Versions(subject)
		e := pick(versions, version, true)
		switch {
		case len(versions) == 0:
			return nil, noSubject(subject)
		case e == nil:
			return nil, noVersion(version)
		case e.Deleted && !permanent:
			return nil, fail(versionDeleted, "Subject '%s' Version %d was soft deleted. Set permanent=true to delete permanently", subject, e.Version)
		case !e.Deleted && permanent:
			return nil, fail(versionNotDeleted, "Subject '%s' Version %d was not deleted first before being permanently deleted", subject, e.Version)
		}
		if err := r.writable(subject); err != nil {
			return nil, err
		}
		if err := r.checkNotReferenced(e, permanent, ""); err != nil {
			return nil, err
		}
		out = e.Version
		if permanent {
			return r.removal(subject, []*catalog.Entry{e}, versions), nil
		}
		gone := *e
		gone.Deleted = true
		return []catalog.Record{catalog.Put(&gone)}, nil
	})
	return out, err
}

func (r *Registry) deleteSubject(q *query) (any, error) {
	subject, permanent := r.subject(q), q.flag("permanent")
	var out []int
	err := r.update(q.Context(), func() ([]catalog.Record, error) {
		versions := r.catalog.Versions(subject)
		gone := slices.DeleteFunc(slices.Clone(versions), func(e *catalog.Entry) bool { return e.Deleted && !permanent })
		switch {
		case len(versions) == 0:
			return nil, noSubject(subject)
		case len(gone) == 0:
			return nil, fail(subjectDeleted, "Subject '%s' was soft deleted. Set permanent=true to delete permanently", subject)
		case permanent && has(versions, false):
			return nil, fail(subjectNotDeleted, "Subject '%s' was not deleted first before being permanently deleted", subject)
		}
		if err := r.writable(subject); err != nil {
			return nil, err
		}
		out = nil
		for _, e := range gone {
			if err := r.checkNotReferenced(e, permanent, subject); err != nil {
				return nil, err
			}
			out = append(out, e.Version)
		}
		if permanent {
			return r.removal(subject, gone, versions), nil
		}
		return []catalog.Record{catalog.DeleteSubject(subject, out[len(out)-1])}, nil
	})
	return out, err
}
