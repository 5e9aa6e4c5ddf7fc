package serde

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
	"github.com/ottla-kafka/ottla/client/serde/internal/machine"
)

// This file finds out whether a record that does not fit is foreign, which needs proof that the topic also has the
// program's type. The proof is a subject TOPIC-RECORD, an Avro version of TOPIC-value, or the subjects that the
// program's strategy gives to both types. The subjects prove nothing if the Serde registers its own type. Without
// them, a record of the program's type must decode first, and a typed consumer searches the topic for one.

const (
	// keepSubjects is how long the subjects of a topic are cached. The program's type may be registered at any time.
	keepSubjects = 10 * time.Second
	// maxVersions is how many of the newest versions of a topic's subject are searched for types.
	maxVersions = 100
)

// typeInTopic is the full name of a type, with the topic of its records.
type typeInTopic struct{ topic, name string }

// programType is the type of a Serde. A Registry keeps those of all its Serdes.
type programType struct {
	format Type
	key    bool
	name   string
}

// finding is what the registry has shown about a type in a topic.
type finding struct {
	foreign bool
	err     error // why the registry may know more than it has shown
}

// isForeign reports whether a record of the type m, which does not fit, is in a topic that also has the program's type.
// If not, the error is that of a request that might have shown it.
func (s *untyped) isForeign(topic string, m *format.Message) (bool, error) {
	switch {
	case m.Own:
		return false, nil
	case s.hasDecodedOnlyOthers(topic, m):
		return true, nil
	case m.Name == "", m.MayBeOwn, !s.hasNamedType():
		return false, nil
	case s.registersFor(topic):
		return false, nil
	}

	ctx := context.Background() // a Decoder has none
	found, _ := s.foreign.Get(ctx, typeInTopic{topic, m.Name}, func() (_ finding, never time.Time, _ error) {
		began := time.Now()
		foreign, err := s.askRegistry(ctx, topic, m.Name)
		if foreign {
			return finding{foreign: true}, never, nil
		}
		keep := keepSubjects
		if isRetriable(err) {
			keep = time.Second
		}
		// A loop reads no other partition during the requests, so a slow registry gets fewer of them.
		return finding{err: err}, time.Now().Add(keep + 10*time.Since(began)), nil
	})
	return found.foreign, found.err
}

func isRetriable(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.retriable()
}

// registersFor reports whether the Serde puts its own type into the topic's subjects. A wrong program does that too, so
// they prove nothing then.
func (s *untyped) registersFor(topic string) bool {
	return s.register && !s.options.UseLatest && s.writers.Peek(topic) != nil
}

// hasNamedType reports whether the program says by name which types it reads.
func (s *untyped) hasNamedType() bool {
	if Type(s.format.Type) == JSON {
		return s.format.Name != ""
	}
	return s.format.Text != "" || Type(s.format.Type) == Protobuf
}

// hasDecodedOnlyOthers reports whether records of the topic have decoded, and none of the type of m. That proves that
// the topic has the program's type, also where the registry cannot tell. Schemas without any name are each a type of
// their own.
func (s *untyped) hasDecodedOnlyOthers(topic string, m *format.Message) bool {
	decoded := map[string]bool{}
	for _, r := range s.workingReaders(topic) {
		for i := range r.messages {
			if r.messages[i].Decoded.Load() {
				decoded[r.messages[i].Name] = true
			}
		}
	}
	if m.Name == "" {
		return len(decoded) > 0 && !m.Decoded.Load()
	}
	return len(decoded) > 0 && !decoded[m.Name]
}

// askRegistry reports whether the registry's subjects show that the records of a type are foreign.
func (s *untyped) askRegistry(ctx context.Context, topic, record string) (bool, error) {
	own := s.strategy(topic, s.format.Name, s.key)
	codec, err := s.codec(ctx, own)
	if err != nil {
		return false, err
	}

	prefix := inContextOf(own, "")
	program := machine.Program{Name: s.format.Name, Reads: codec.Reads, Others: s.otherTypes(),
		Subject: func(name string) string { return strings.TrimPrefix(s.strategy(topic, name, s.key), prefix) }}
	if aliased, ok := codec.(format.Aliased); ok {
		program.Aliases = aliased.OwnNames()
	}

	// The list of all subjects comes last: it needs a right of its own, and some registries cut it short.
	known := machine.Subjects{Topic: topic}
	var lookups []func() error
	for _, subject := range machine.SubjectsThatMatter(record, program, topic) {
		lookups = append(lookups, func() error {
			versions, err := s.versionsOf(ctx, prefix+subject)
			if len(versions) > 0 {
				known.All = append(known.All, subject)
			}
			return err
		})
	}
	if s.versionsNameTypes() {
		ofTopic := program.Subject(s.format.Name)
		if program.Subject(record) != ofTopic {
			ofTopic = TopicNameStrategy(topic, "", s.key)
		}
		lookups = append(lookups, func() (err error) {
			known.Versions, err = s.typesOf(ctx, codec, prefix+ofTopic)
			return err
		})
	}
	lookups = append(lookups, func() error {
		all, err := s.subjectsIn(ctx, prefix)
		known.All = append(known.All, all...)
		return err
	})
	return lookUpUntil(func() bool { return machine.IsForeign(record, program, known) }, lookups)
}

// lookUpUntil makes lookups until they have shown something. A refused one does not end it, because the program may have
// the rights for another. The error is that of the first that has failed.
func lookUpUntil(isShown func() bool, lookups []func() error) (shown bool, first error) {
	for _, lookUp := range lookups {
		err := lookUp()
		switch {
		case isShown():
			return true, nil
		case isRetriable(err): // the registry is down, and each further request would wait as long
			return false, err
		}
		first = cmp.Or(first, err)
	}
	return false, first
}

// otherTypes returns the types of the program's other Serdes, if it chooses between them by RecordName.
func (s *untyped) otherTypes() (names []string) {
	if !s.dispatches.Load() {
		return nil
	}
	for known := range s.registry.types.Range {
		t := known.(programType)
		if t == s.typeNamed(t.name) && t.name != s.format.Name {
			names = append(names, t.name)
		}
	}
	return names
}

func (s *untyped) typeNamed(name string) programType {
	return programType{Type(s.format.Type), s.key, name}
}

// versionsNameTypes reports whether a name in a version of the topic's subject shows that the topic has the program's
// type. In JSON, the next version may give the same type another title. In Protobuf, the program may have chosen the
// wrong message of the file, unless it reads them all.
func (s *untyped) versionsNameTypes() bool {
	return Type(s.format.Type) == Avro || (Type(s.format.Type) == Protobuf && s.format.Name == "")
}

// subjectsIn returns the subjects of a context, without its prefix. Deleted subjects are left out: their type may have
// been renamed.
func (s *untyped) subjectsIn(ctx context.Context, prefix string) (names []string, _ error) {
	path := "/subjects"
	if prefix != "" {
		path += "?subjectPrefix=" + url.QueryEscape(prefix)
	}
	var all []string
	if err := s.registry.Request(ctx, "GET", path, nil, &all); err != nil {
		return nil, fmt.Errorf("listing the subjects: %w", err)
	}

	for _, subject := range all {
		if name, ok := strings.CutPrefix(subject, prefix); ok {
			names = append(names, name)
		}
	}
	return names, nil
}

// versionsOf returns the versions of a subject. One that is missing or deleted has none.
func (s *untyped) versionsOf(ctx context.Context, subject string) (versions []int, _ error) {
	err := s.registry.Request(ctx, "GET", subjectPath(subject)+"/versions", nil, &versions)
	if err != nil && !isNotFound(err) {
		return nil, fmt.Errorf("looking up the subject %q: %w", subject, err)
	}
	return versions, nil
}

// typesOf returns the names of the types in the versions of a subject.
func (s *untyped) typesOf(ctx context.Context, codec format.Codec, subject string) (all []string, _ error) {
	versions, err := s.versionsOf(ctx, subject)
	if err != nil {
		return nil, err
	}

	slices.Sort(versions)
	for _, version := range versions[max(0, len(versions)-maxVersions):] {
		path := versionPath(subject, version)
		names, err := s.versions.Get(ctx, path, func() (names []string, never time.Time, err error) {
			source, err := s.fetchSource(ctx, path, subject)
			if err == nil {
				names, err = codec.Names(source)
			}
			if !isUnavailable(err) { // a version that cannot be used has no type that the program reads
				err = nil
			}
			return names, never, err
		})
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
	}
	return all, nil
}
