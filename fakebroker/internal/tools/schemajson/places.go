package schemajson

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
)

// Place is a subject of the target that may hold a schema, with the schema's version in a subject of the source.
type Place struct {
	Subject string
	Version seam.Version
}

// Places returns the subjects for a schema that is copied from one topic to another, the best first. A registry has one
// id for a schema under all its subjects, so v may name the subject of any topic.
func Places(ctx context.Context, c *seam.Client, v seam.Version, side Side, from, to string) ([]Place, error) {
	v.Subject = cmp.Or(v.Subject, side.Subject(from)) // registries may name no subject for a deleted version
	named := TopicOf(v.Subject)
	if named != "" && !OfOtherTopic(v.Subject, from) {
		return []Place{{side.Subject(to), v}}, nil
	}

	var uses []seam.Version
	err := c.Get(ctx, &uses, "", "schemas", "ids", strconv.Itoa(v.ID), "versions")
	if errors.Is(err, seam.ErrUnreachable) || ctx.Err() != nil { // if the registry refuses, v's subject will do
		return nil, cmp.Or(err, context.Cause(ctx))
	}
	var places []Place
	for _, prefix := range []string{from + "-", ""} { // TopicRecordNameStrategy, then RecordNameStrategy
		i := slices.IndexFunc(uses, func(use seam.Version) bool {
			name, ok := strings.CutPrefix(use.Subject, prefix)
			return ok && TopicOf(use.Subject) == "" && !strings.Contains(name, "-")
		})
		if i >= 0 {
			own := v
			own.Subject, own.Version = uses[i].Subject, uses[i].Version
			places = append(places, Place{own.Subject, own})
		}
	}
	if named == "" {
		return append(places, Place{v.Subject, v}), nil
	}

	// Forwarded bytes, as in a retry topic, have the subject of another topic, which must not change. The target's own
	// subject may hold another type already, as that of a shared dead-letter topic does.
	return append(places, Place{side.Subject(to), v}, Place{side.Subject(to) + "." + named, v}), nil
}

// unsuitable is the error for a subject that does not have a schema, and does not get it.
type unsuitable struct{ error }

// ID returns the id that a schema has in the other registry, under the first of its places that has it or can get it.
func (t *Translator) ID(ctx context.Context, places []Place) (int, error) {
	keyOf := func(p Place) translated { return translated{subject: p.Subject, id: p.Version.ID} }
	var first error
	for _, p := range places {
		at, err := t.translate(ctx, keyOf(p), p.Version)
		switch {
		case err == nil:
			t.remember(keyOf(places[0]), at)
			return at.ID, nil
		case !errors.As(err, new(unsuitable)) && !IsDenied(err):
			return 0, err
		}
		first = cmp.Or(first, err)
	}
	return 0, first
}
