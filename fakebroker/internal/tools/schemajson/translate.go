package schemajson

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/registry/seam"
)

// Translator finds the ids that the schemas of one registry have in another. It is not safe for concurrent use.
type Translator struct {
	From *seam.Client
	To   *serde.Registry
	// Registered is called with each schema that To has lacked. If it is nil, such a schema is an error.
	Registered func(serde.Schema)

	ids map[translated]int
}

type translated struct {
	subject string
	id      int
}

// ID returns the id that a schema has under a subject of the other registry.
func (t *Translator) ID(ctx context.Context, subject string, v seam.Version) (int, error) {
	key := translated{subject, v.ID}
	if id, ok := t.ids[key]; ok {
		return id, nil
	}
	found, err := t.find(ctx, subject, v)
	if err != nil {
		return 0, err
	}
	if t.ids == nil {
		t.ids = map[translated]int{}
	}
	t.ids[key] = found.ID
	return found.ID, nil
}

func (t *Translator) find(ctx context.Context, subject string, v seam.Version) (serde.Schema, error) {
	s := serde.Schema{Type: serde.Type(v.Type), Text: v.Schema}
	for _, ref := range v.References {
		found, err := t.findVersion(ctx, ref.Subject, ref.Subject, ref.Version)
		if err != nil {
			return s, err
		}
		ref.Version = found.Version
		s.References = append(s.References, serde.Reference(ref))
	}

	found, err := t.To.Lookup(ctx, subject, s)
	if !isNotFound(err) {
		return found, err
	}
	if t.Registered == nil {
		return s, fmt.Errorf("the target's subject %s lacks this schema: register it, or add --register", subject)
	}

	// The new version becomes the latest, with which the target's producers may write. So it has to follow the one
	// that it follows in the source. Records bring their versions in any order.
	var versions []int
	var previous serde.Schema
	_ = t.From.Get(ctx, &versions, "", "subjects", v.Subject, "versions") // a deleted subject has none
	if before, _ := slices.BinarySearch(versions, v.Version); before > 0 {
		previous, err = t.findVersion(ctx, subject, v.Subject, versions[before-1])
		if err != nil {
			return s, err
		}
	}
	latest, err := t.To.Version(ctx, subject, serde.Latest)
	if err != nil && !isNotFound(err) {
		return s, err
	}
	if latest.Version != previous.Version {
		return s, fmt.Errorf("the target's subject %s lacks version %d of %s, and adding that would replace its latest "+
			"version, %d: copy to a new topic, or leave these records out with -o",
			subject, v.Version, v.Subject, latest.Version)
	}

	s, err = t.To.Register(ctx, subject, s)
	if err == nil {
		s.Subject = subject
		t.Registered(s)
	}
	return s, err
}

func isNotFound(err error) bool {
	e, ok := errors.AsType[*serde.Error](err)
	return ok && e.Status == http.StatusNotFound
}

func (t *Translator) findVersion(ctx context.Context, subject, source string, version int) (serde.Schema, error) {
	v, err := t.From.Version(ctx, source, strconv.Itoa(version))
	if err != nil {
		return serde.Schema{}, err
	}
	return t.find(ctx, subject, v)
}

// WithID returns a copy of a key, a value or a header that names its schema by another id. Protobuf's indexes stay.
func WithID(name []byte, id int) []byte {
	rest := name[5:]
	if name[0] == 1 { // a header with a GUID
		rest = name[17:]
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), rest...)
}
