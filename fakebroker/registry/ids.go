package registry

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
)

// entriesByID returns the entries with the id in the path, deleted ones last. The parameter "subject" selects the
// context.
func (r *Registry) entriesByID(q *query) ([]*catalog.Entry, error) {
	id, err := strconv.Atoi(q.PathValue("id"))
	if err != nil {
		return nil, fail(notFound, "HTTP 404 Not Found: '%s' is no schema id", q.PathValue("id"))
	}
	subject := r.subjectParameter(q)
	context, name := catalog.Split(subject)
	found := slices.Clone(r.catalog.ByID(context, id))
	if context == "." && name != "" {
		for _, other := range r.catalog.Contexts()[1:] {
			list := r.catalog.ByID(other, id)
			if hasSubject(list, catalog.Join(other, name)) && !hasSubject(found, subject) {
				found = slices.Clone(list)
			}
		}
	}
	if len(found) == 0 {
		return nil, fail(schemaNotFound, "Schema %d not found", id)
	}
	slices.SortStableFunc(found, func(a, b *catalog.Entry) int {
		if a.Deleted != b.Deleted {
			return map[bool]int{true: 1, false: -1}[a.Deleted]
		}
		return strings.Compare(a.Subject, b.Subject)
	})
	return found, nil
}

func hasSubject(list []*catalog.Entry, subject string) bool {
	return slices.ContainsFunc(list, func(e *catalog.Entry) bool { return e.Subject == subject })
}

// schemaString is the response for a schema id.
type schemaString struct {
	catalog.Entry
	MaxID int `json:"maxId,omitempty"`
}

func (r *Registry) byID(q *query) (any, error) {
	found, err := r.entriesByID(q)
	if err != nil {
		return nil, err
	}
	e, subject := found[0], r.subjectParameter(q)
	if i := slices.IndexFunc(found, func(e *catalog.Entry) bool { return e.Subject == subject }); i >= 0 {
		e = found[i]
	}
	e, err = r.formatted(q, e)
	if err != nil {
		return nil, err
	}
	out := schemaString{Entry: *e}
	out.ID, out.Deleted = 0, false
	if subject == "" {
		out.Subject, out.Version = "", 0
	}
	if q.flag("fetchMaxId") {
		context, _ := catalog.Split(e.Subject)
		out.MaxID = r.catalog.LastID(context)
	}
	return out, nil
}

func (r *Registry) schemaByID(q *query) (any, error) {
	found, err := r.entriesByID(q)
	if err != nil {
		return nil, err
	}
	e, err := r.formatted(q, found[0])
	if err != nil {
		return nil, err
	}
	return rawText(e.Schema), nil
}

func (r *Registry) subjectsByID(q *query) (any, error) {
	found, err := r.entriesByID(q)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, e := range q.shown(found) {
		out = append(out, e.Subject)
	}
	slices.Sort(out)
	return page(q, slices.Compact(out)), nil
}

func (r *Registry) versionsByID(q *query) (any, error) {
	found, err := r.entriesByID(q)
	if err != nil {
		return nil, err
	}
	type subjectVersion struct {
		Subject string `json:"subject"`
		Version int    `json:"version"`
	}
	var out []subjectVersion
	for _, e := range q.shown(found) {
		out = append(out, subjectVersion{e.Subject, e.Version})
	}
	return page(q, out), nil
}

// contextID is a schema id with its context.
type contextID struct {
	Context string `json:"context"`
	ID      int    `json:"id"`
}

// guid finds the ids of a GUID, which may also be written without dashes.
func (r *Registry) guid(q *query) ([]contextID, error) {
	guid := strings.ToLower(strings.ReplaceAll(q.PathValue("guid"), "-", ""))
	var out []contextID
	if len(guid) == 32 {
		guid = strings.Join([]string{guid[:8], guid[8:12], guid[12:16], guid[16:20], guid[20:]}, "-")
		for _, context := range r.catalog.Contexts() {
			if id := r.catalog.ByGUID(context, guid); id != 0 {
				out = append(out, contextID{context, id})
			}
		}
	}
	if len(out) == 0 {
		return nil, fail(schemaNotFound, "Schema %s not found", q.PathValue("guid"))
	}
	return out, nil
}

func (r *Registry) byGUID(q *query) (any, error) {
	ids, err := r.guid(q)
	if err != nil {
		return nil, err
	}
	e, err := r.formatted(q, r.catalog.ByID(ids[0].Context, ids[0].ID)[0])
	if err != nil {
		return nil, err
	}
	out := *e
	out.Subject = ""
	out.Version = 0
	out.ID = 0
	out.Deleted = false
	return &out, nil
}

func (r *Registry) idsByGUID(q *query) (any, error) { return r.guid(q) }

func (r *Registry) listSchemas(q *query) (any, error) {
	prefix := q.subjectPrefix()
	if q.URL.Query().Get("subjectPrefix") == "" && q.PathValue("in") == "" {
		prefix = "" // unlike in the list of subjects, that is only the default context
	}
	var out []*catalog.Entry
	for _, subject := range r.catalog.Subjects(prefix) {
		versions := q.shown(r.catalog.Versions(subject))
		if q.flag("latestOnly") && len(versions) > 0 {
			versions = versions[len(versions)-1:]
		}
		out = append(out, versions...)
	}
	return page(q, out), nil
}
