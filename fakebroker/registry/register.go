package registry

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/protobuf"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/topic"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// registration is the body of a request that registers, looks up or checks a schema.
type registration struct {
	Version    int                 `json:"version"`
	ID         *int                `json:"id"`
	Type       string              `json:"schemaType"`
	References []catalog.Reference `json:"references"`
	Metadata   *catalog.Metadata   `json:"metadata"`
	Rules      *catalog.RuleSet    `json:"ruleSet"`
	Schema     string              `json:"schema"`

	normalize, force bool
}

// entry returns the schema as a catalog entry without an id and a version.
func (q *registration) entry(subject string) *catalog.Entry {
	return &catalog.Entry{Subject: subject, Type: cmp.Or(strings.ToUpper(q.Type), "AVRO"),
		References: q.References, Metadata: q.Metadata, Rules: q.Rules, Schema: q.Schema}
}

// update writes the records that decide returns, and turns a failure into an error response.
func (r *Registry) update(ctx context.Context, decide func() ([]catalog.Record, error)) error {
	err := r.log.Update(ctx, decide)
	switch own := (*Error)(nil); {
	case err == nil || errors.As(err, &own):
		return err
	case errors.Is(err, topic.ErrTooLarge), errors.Is(err, errcode.MessageTooLarge):
		return fail(tooLarge, "The schema is too large for the topic %s: %v", r.cfg.Topic, err)
	}
	r.cfg.Logger.Warn("the registry cannot write", "error", err)
	if errors.Is(err, context.DeadlineExceeded) {
		return fail(storeTimedOut, "%v", err)
	}
	return r.storeError(err)
}

// storeError returns the response for a failure of the topic. Once the registry is closed, that is the reason.
func (r *Registry) storeError(err error) *Error {
	if r.log.Err() == topic.ErrClosed {
		return fail(http.StatusServiceUnavailable, "%v", topic.ErrClosed)
	}
	return fail(storeFailed, "%v", err)
}

// proposal returns the entry for a registration, and the records to write for it. There are no records if it exists.
func (r *Registry) proposal(subject string, q registration) (*catalog.Entry, []catalog.Record, error) {
	if err := r.writable(subject); err != nil {
		return nil, nil, err
	}
	mode := r.catalog.ModeFor(subject)
	anyID := q.ID == nil || *q.ID < 0
	importing := mode == catalog.Import || mode == catalog.Forward
	switch {
	case !anyID && !importing:
		return nil, nil, fail(notPermitted, "Subject %s is not in import mode, so the registry chooses the id: leave it out, or set the mode IMPORT", subject)
	case anyID && mode != catalog.ReadWrite:
		return nil, nil, fail(notPermitted, "Subject %s is in mode %s, not in read-write mode", subject, mode)
	}
	versions := r.catalog.Versions(subject)
	next := 1
	if len(versions) > 0 {
		next = versions[len(versions)-1].Version + 1
	}
	e, cfg := q.entry(subject), r.config(subject)
	if !importing {
		complete(e, cfg, pick(versions, latest, false), q.Version, next)
	}
	if e.Schema == "" {
		return nil, nil, fail(invalidSchema, "Empty schema")
	}
	parsed, err := r.canonical(e, q.normalize || (cfg.Normalize != nil && *cfg.Normalize), !importing)
	if err != nil {
		return nil, nil, err
	}
	if q.Version == 0 {
		found := r.find(e, parsed, versions, false)
		usable := found != nil && !r.catalog.HasSharedID(found)
		if usable && (anyID || *q.ID == found.ID) {
			return found, nil, nil
		}
	}
	if !importing && !q.force {
		if problems := r.compare(e, parsed, versions, cfg); len(problems) > 0 {
			return nil, nil, fail(incompatible,
				"Schema being registered is incompatible with an earlier schema for subject \"%s\", details: [%s]",
				subject, strings.Join(problems, "; "))
		}
	}
	records, err := r.assignID(e, q, versions, next, importing)
	if err == nil {
		err = r.readBack(e, parsed)
	}
	if err != nil {
		return nil, nil, err
	}
	return e, records, nil
}

// canonical parses the schema of an entry. It replaces the entry's text and references by their stored form, and sets
// its GUID.
func (r *Registry) canonical(e *catalog.Entry, normalize, strict bool) (schema.Schema, error) {
	if len(e.Schema) > maxText {
		return nil, fail(tooLarge, "The schema has %d bytes, and the registry reads at most %d: split it, and use references", len(e.Schema), maxText)
	}
	parsed, err := r.parse(e, strict)
	if err != nil {
		return nil, err
	}
	e.Schema, e.References = parsed.Canonical(), r.pinned(e)
	if normalize {
		e.Schema = parsed.Normal()
		e.References = slices.Compact(slices.SortedFunc(slices.Values(e.References), func(a, b catalog.Reference) int {
			return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Subject, b.Subject), a.Version-b.Version)
		}))
	}
	e.GUID = e.Fingerprint()
	return parsed, nil
}

// assignID sets the version and the id of an entry, and returns the records to write.
func (r *Registry) assignID(e *catalog.Entry, q registration, versions []*catalog.Entry, next int, importing bool) ([]catalog.Record, error) {
	e.Version = q.Version
	if e.Version <= 0 {
		e.Version = next
	} else if e.Version != next && !importing {
		return nil, fail(invalidSchema, "Version %d is not one more than the last version %d", e.Version, next-1)
	}
	context, _ := catalog.Split(e.Subject)
	e.ID = r.catalog.ByGUID(context, e.GUID)
	if e.ID == 0 || r.catalog.HasSharedID(e) { // the GUID ignores the type
		e.ID = r.catalog.LastID(context) + 1
	}
	if q.ID != nil && *q.ID >= 0 {
		e.ID = *q.ID
		other := r.catalog.ByID(context, e.ID)
		if len(other) > 0 && (other[0].GUID != e.GUID || other[0].Type != e.Type) {
			return nil, fail(notPermitted, "Overwrite new schema with id %d in context %s is not permitted: it is that of subject %s",
				e.ID, context, other[0].Subject)
		}
	}
	if e.ID > math.MaxInt32 || e.Version > math.MaxInt32 {
		return nil, fail(invalidSchema, "Id %d or version %d is too large: the most is %d", e.ID, e.Version, math.MaxInt32)
	}
	var records []catalog.Record
	if context != "." && !slices.Contains(r.catalog.Contexts(), context) {
		records = append(records, r.catalog.PutContext(context, 0))
	}
	for _, old := range versions { // registering a soft deleted schema again removes its old version
		superseded := old.Deleted && old.ID == e.ID && old.Version < e.Version
		if superseded && len(r.catalog.ReferencedBy(old.Subject, old.Version, true)) == 0 {
			records = append(records, catalog.Remove(old.Subject, old.Version))
		}
	}
	return append(records, catalog.Put(e)), nil
}

// find looks for a schema among the versions of a subject, the newest first.
func (r *Registry) find(e *catalog.Entry, parsed schema.Schema, versions []*catalog.Entry, deleted bool) *catalog.Entry {
	for _, old := range slices.Backward(versions) {
		if !old.Deleted && old.GUID == e.GUID && old.Type == e.Type {
			return old
		}
	}
	former := *e // an upgrade of the registry must not add a version to the subject
	if file, ok := parsed.(*protobuf.Schema); ok && e.Schema == file.Canonical() {
		former.Schema = file.Former()
	}
	for _, old := range slices.Backward(versions) {
		if (old.Deleted && !deleted) || old.Type != e.Type {
			continue
		}
		if old.GUID == e.GUID || r.sameContent(old, e) || r.sameContent(old, &former) {
			return old
		}
		if len(e.References) == 0 && len(old.References) > 0 && sameContract(old, e) { // the client may have inlined the references
			if s, err := r.stored(old); err == nil && s.Format("resolved") == parsed.Format("resolved") {
				return old
			}
		}
	}
	return nil
}

// sameContent reports whether a stored entry has the text, contract and references of e.
func (r *Registry) sameContent(old, e *catalog.Entry) bool {
	return old.Schema == e.Schema && sameContract(old, e) && slices.Equal(r.pinned(old), e.References)
}
