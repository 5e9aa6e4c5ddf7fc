package schemajson

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// Translator finds the ids that the schemas of one registry have in another. It is not safe for concurrent use.
//
// With Register, it adds what the target lacks. The target's producers may write with the latest version of a subject,
// so that never becomes an older one:
//
//	the target's subject          gets
//	does not exist                all versions of the source's, and its compatibility level
//	ends with an earlier version  the versions from there up to the one that is needed
//	ends with a later version     nothing: the old version gets a subject of its own, such as orders-value.v1
type Translator struct {
	From     *seam.Client
	To       *serde.Registry
	Register bool
	DryRun   bool       // report the steps, and change nothing
	Report   func(Step) // may not be nil

	histories map[string][]version // of the source's subjects
	found     map[translated]located
	planned   map[string]located // with DryRun, the latest version that a subject would have
}

// Step is a finding about a subject of the target, or a change of it.
type Step struct {
	Subject, Action, Detail string
	Version                 int // that Registers has added
}

// The actions of a Step.
const (
	Keeps      = "keep"
	Missing    = "missing"
	Registers  = "register"
	Configures = "configure"
	Warns      = "warning"
)

// translated is a schema of the source for a subject of the target.
type translated struct {
	subject  string
	id       int
	imported bool // another schema refers to it, so a deleted version will not do
}

// located is a version in the target.
type located struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
	ID      int    `json:"id"`
	contract
}

// Prepare compares a subject of the target with one of the source, which need not exist. With Register it creates the
// target's. If that exists, ID adds the versions that records need.
func (t *Translator) Prepare(ctx context.Context, subject, source string) error {
	history, err := t.history(ctx, source)
	if t.canDoWithout(err) {
		t.Report(Step{Subject: subject, Action: Missing, Detail: fmt.Sprintf("is not checked: %v", err)})
		return nil
	}
	if err != nil || !slices.ContainsFunc(history, func(v version) bool { return !v.deleted }) {
		return err
	}
	_, exists, err := t.latest(ctx, subject)
	if err == nil && !exists && t.Register {
		return t.create(ctx, subject, history)
	}

	var lacking []string
	for _, v := range history {
		var ok bool
		if err == nil && !v.deleted {
			_, ok, err = t.locate(ctx, translated{subject: subject, id: v.ID}, v)
		}
		if !ok && !v.deleted {
			lacking = append(lacking, strconv.Itoa(v.Version.Version))
		}
	}
	step := Step{Subject: subject, Action: Missing,
		Detail: fmt.Sprintf("lacks version %s of %s: ", strings.Join(lacking, ", "), source)}
	switch {
	case t.canDoWithout(err):
		step.Detail = fmt.Sprintf("is not checked: %v", err)
	case err != nil:
		return err
	case lacking == nil:
		step.Action, step.Detail = Keeps, "has all versions of "+source
	case t.Register:
		step.Action = Keeps
		step.Detail += "it is added if a record has it"
	default:
		step.Detail += "a record that has it stops the copy, unless you add --register"
	}
	t.Report(step)
	return nil
}

// canDoWithout reports whether a look at a whole subject has failed, and the work can continue. Only Register needs more
// than the versions that records have.
func (t *Translator) canDoWithout(err error) bool {
	return IsDenied(err) || (err != nil && !t.Register)
}

// translate is ensure for the schema of a record.
func (t *Translator) translate(ctx context.Context, key translated, v seam.Version) (located, error) {
	if at, ok := t.found[key]; ok {
		return at, nil
	}
	history, err := t.history(ctx, v.Subject)
	if err != nil && !t.canDoWithout(err) {
		return located{}, err
	}
	own := version{Version: v}
	if i := slices.IndexFunc(history, func(h version) bool { return h.ID == v.ID }); i >= 0 {
		own = history[i]
	}
	return t.ensure(ctx, key, own)
}

// ensure returns where the target has a schema. With Register, it adds the schema if need be.
func (t *Translator) ensure(ctx context.Context, key translated, v version) (located, error) {
	at, ok, err := t.locate(ctx, key, v)
	switch {
	case ok || err != nil:
		return at, err
	case !t.Register:
		return at, unsuitable{fmt.Errorf("the target's subject %s lacks this schema: register it, or add --register", key.subject)}
	}

	history := t.histories[v.Subject]
	if !slices.ContainsFunc(history, func(h version) bool { return h.ID == v.ID }) { // the source lists no version for it
		history = []version{v}
	}
	latest, exists, err := t.latest(ctx, key.subject)
	if err != nil {
		return at, err
	}
	if exists {
		err = t.extend(ctx, key, v, history, latest)
	} else {
		err = t.create(ctx, key.subject, history)
	}
	if at, ok := t.found[key]; ok || err != nil {
		return at, err
	}

	at, err = t.add(ctx, ownSubject(key.subject, v), v)
	if err == nil {
		t.remember(key, at)
	}
	return at, err
}

// ownSubject returns the subject for a version that cannot be added to its usual one.
func ownSubject(subject string, v version) string {
	return fmt.Sprintf("%s.v%d", subject, v.Version.Version)
}

// extend adds the versions that follow the target's latest, up to v. It adds none if v is not later than that.
func (t *Translator) extend(ctx context.Context, key translated, v version, history []version, latest located) error {
	reached := -1
	for i, h := range slices.Backward(history) {
		at, ok, err := t.locate(ctx, translated{subject: key.subject, id: h.ID}, h)
		if err != nil {
			return err
		}
		if ok && at.Subject == key.subject && at.Version == latest.Version {
			reached = i
			break
		}
	}
	switch {
	case reached < 0 && !key.imported:
		return unsuitable{fmt.Errorf("the target's subject %s lacks version %d of %s, and adding that would replace its latest "+
			"version, %d, which the source does not have: copy to a new topic, or leave these records out with -o",
			key.subject, v.Version.Version, v.Subject, latest.Version)}
	case reached < 0 || v.deleted:
		return nil
	}

	for _, h := range history[reached+1:] {
		if h.deleted || h.Version.Version > v.Version.Version {
			continue
		}
		err := t.checkCompatible(ctx, key.subject, h)
		if err == nil {
			_, err = t.add(ctx, key.subject, h)
		}
		if hasStatus(err, http.StatusConflict) {
			err = fmt.Errorf("%w\nottla: the target's subject keeps its own level: change it with 'ottla registry compatibility'", err)
		}
		if err != nil {
			return fmt.Errorf("version %d of %s: %w", h.Version.Version, h.Subject, err)
		}
	}
	return nil
}

// locate returns where the target has a schema, and changes nothing.
func (t *Translator) locate(ctx context.Context, key translated, v version) (at located, ok bool, err error) {
	if at, ok := t.found[key]; ok {
		return at, true, nil
	}
	body, ok, err := t.bodyOf(ctx, v, t.locateImport)
	if !ok {
		return at, false, err
	}
	query := "?deleted=" + strconv.FormatBool(!key.imported)
	lookUp := func(subject string, body schemaBody) bool {
		err = t.To.Request(ctx, "POST", subjectPath(subject)+query, body, &at)
		at.Subject = subject
		return !hasStatus(err, http.StatusNotFound)
	}

	ok = lookUp(key.subject, body)
	if !ok {
		ok = lookUp(ownSubject(key.subject, v), body) && !IsDenied(err)
	}
	// People register schemas without their contracts. That will do, unless the contract is all that is new.
	bare := body
	bare.Metadata, bare.Rules = nil, nil
	hasContract := body.Metadata != nil || body.Rules != nil
	transform, invalid := seam.TransformIn(body.Rules)
	mayLackContract := hasContract && transform == "" && !(t.Register && t.repeatsText(v))
	if !ok && mayLackContract && lookUp(key.subject, bare) {
		ok = true
		t.Report(Step{Subject: key.subject, Action: Warns,
			Detail: fmt.Sprintf("has version %d of %s with other metadata or rules", v.Version.Version, v.Subject)})
	}
	if !ok {
		return at, false, nil
	}
	err = cmp.Or(err, invalid, at.checkTransform(transform))
	if err == nil {
		t.remember(key, at)
	}
	return at, err == nil, err
}

// checkTransform returns an error unless the target's schema changes values with the same rule as the source's. A copy
// keeps the bytes, so they would be readable where they must be encrypted, or the reverse.
func (at located) checkTransform(ofSource string) error {
	own, err := seam.TransformIn(at.Rules)
	if err != nil || own == ofSource {
		return err
	}
	return fmt.Errorf("version %d of the target's subject %s changes values with the rule %q, and the source's with %q, "+
		"but a copy keeps the bytes: give both the same rules", at.Version, at.Subject, cmp.Or(own, "none"), cmp.Or(ofSource, "none"))
}

// locateImport is locate, but does not find a version that a dry run has only planned. The target cannot look up a schema
// that refers to it.
func (t *Translator) locateImport(ctx context.Context, key translated, v version) (located, bool, error) {
	at, ok, err := t.locate(ctx, key, v)
	return at, ok && at.ID != 0, err
}

// repeatsText reports whether an earlier version of the source's subject has the same text.
func (t *Translator) repeatsText(v version) bool {
	return slices.ContainsFunc(t.histories[v.Subject], func(h version) bool {
		return h.Version.Version < v.Version.Version && h.Schema == v.Schema
	})
}

// bodyOf returns a schema as the target's registry takes it. find gives the target's version of each import.
func (t *Translator) bodyOf(ctx context.Context, v version,
	find func(context.Context, translated, version) (located, bool, error)) (body schemaBody, ok bool, _ error) {
	body = schemaBody{Type: v.Type, Schema: v.Schema, contract: v.contract}
	for _, ref := range v.References {
		imported, err := t.imported(ctx, ref)
		if err != nil {
			return body, false, err
		}
		at, ok, err := find(ctx, translated{ref.Subject, imported.ID, true}, imported)
		if !ok || err != nil {
			return body, false, err
		}
		ref.Subject, ref.Version = at.Subject, at.Version
		body.References = append(body.References, ref)
	}
	return body, true, nil
}

// latest returns the latest version of a subject of the target.
func (t *Translator) latest(ctx context.Context, subject string) (at located, exists bool, err error) {
	if at, ok := t.planned[subject]; ok {
		return at, true, nil
	}
	err = t.To.Request(ctx, "GET", subjectPath(subject)+"/versions/latest", nil, &at)
	if hasStatus(err, http.StatusNotFound) {
		return at, false, nil
	}
	return at, err == nil, err
}

func (t *Translator) remember(key translated, at located) {
	if t.found == nil {
		t.found = map[translated]located{}
	}
	t.found[key] = at
}

// hasStatus reports whether a registry has responded with an HTTP status. Its error codes begin with that.
func hasStatus(err error, status int) bool {
	if e, ok := errors.AsType[*registry.Error](err); ok {
		return e.Code == status || e.Code/100 == status
	}
	e, ok := errors.AsType[*serde.Error](err)
	return ok && e.Status == status
}

// IsDenied reports whether the user lacks the right to a request of a registry.
func IsDenied(err error) bool { return hasStatus(err, http.StatusForbidden) }

// IsNotFound reports whether a registry has no such subject, version or id. Its codes begin with the HTTP status.
func IsNotFound(err error) bool {
	e, ok := errors.AsType[*registry.Error](err)
	return ok && e.Code/100 == http.StatusNotFound
}

// WithID returns a copy of a key, a value or a header that names its schema by another id. Protobuf's indexes stay.
func WithID(name []byte, id int) []byte {
	rest := name[5:]
	if name[0] == 1 { // a header with a GUID
		rest = name[17:]
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), rest...)
}
