package serde

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/serde/internal/cache"
	"github.com/ottla-kafka/ottla/client/serde/internal/format"
	"github.com/ottla-kafka/ottla/client/serde/internal/machine"
)

// Serde encodes and decodes the keys or the values of records as T, with a schema registry. The functions New of
// avroserde, protoserde and jsonserde make one. It is safe for concurrent use, and serves any number of topics.
type Serde[T any] struct {
	_       [0]*T // no program can convert it to a Serde of another type
	untyped untyped
}

// untyped does the work of a Serde. Go compiles it once, but each method of Serde again for each T. That includes
// promoted methods, so it is not embedded.
type untyped struct {
	registry *Registry
	settings
	format   format.Format
	strategy SubjectStrategy
	header   string // the header that may name the schema

	own     cache.Cache[struct{}, format.Codec]
	writers cache.Cache[string, *writer] // by topic; without a limit, because the program chooses the topics
	readers cache.Cache[schemaName, *reader]
	recent  [64]atomic.Pointer[reader] // of readers, so that most records need no lock
	blame   blame

	foreign    cache.Cache[typeInTopic, finding]
	versions   cache.Cache[string, []string] // the names of the types in a version of a subject, by its path
	dispatches atomic.Bool                   // the program calls RecordName, so its other Serdes may read the topic too
}

func init() {
	format.Init = func(s, registry any, f format.Format, opts any) error {
		return s.(anySerde).core().init(registry.(*Registry), f, opts.([]Option))
	}
}

// anySerde is a *Serde of any type.
type anySerde interface{ core() *untyped }

var _ anySerde = (*Serde[any])(nil)

func (s *Serde[T]) core() *untyped { return &s.untyped }

func (s *untyped) init(r *Registry, f format.Format, opts []Option) error {
	if r == nil {
		return errors.New("the registry is nil: make one with serde.NewRegistry")
	}
	s.registry = r
	s.settings = r.defaults
	s.format = f
	s.readers.Limit = r.cacheSize
	s.foreign.Limit, s.versions.Limit = r.cacheSize, r.cacheSize
	for _, o := range opts {
		if o != nil {
			o(&s.settings)
		}
	}
	r.types.Store(s.typeNamed(f.Name), nil)
	s.blame.machine = machine.Blame{Wait: machine.DefaultWait}
	if s.givesUp {
		s.blame.machine = machine.Blame{Wait: s.giveUpAfter, Always: true}
	}
	if s.giveUpAfter < 0 {
		return fmt.Errorf("serde.GiveUpAfter has %v: the time must not be negative", s.giveUpAfter)
	}
	s.strategy, s.header = s.valueSubject, "__value_schema_id"
	if s.key {
		s.strategy, s.header = s.keySubject, "__key_schema_id"
	}
	if s.strategy == nil {
		return errors.New("the strategy of serde.Subject is nil: pass serde.TopicNameStrategy or another one")
	}
	for _, ref := range s.references {
		validVersion := ref.Version >= 1 || ref.Version == Latest
		if ref.Name == "" || ref.Subject == "" || !validVersion {
			return fmt.Errorf("the reference %+v needs a Name, a Subject, and a Version from 1 or serde.Latest", ref)
		}
	}
	if len(s.references) > 0 {
		return nil // the schema is parsed at its first use, so that a consumer can start while the registry is down
	}
	_, err := s.codec(context.Background(), "")
	return err
}

// codec returns the program's own schema, parsed. Its references are in the context of subject.
func (s *untyped) codec(ctx context.Context, subject string) (format.Codec, error) {
	return s.own.Get(ctx, struct{}{}, func() (c format.Codec, never time.Time, err error) {
		own, err := s.source(ctx, Schema{Subject: subject, Text: s.format.Text, References: s.references})
		if err == nil {
			c, err = s.format.Compile(own)
		}
		if err != nil {
			err = format.SetupError{Err: fmt.Errorf("the program's %s schema: %w", s.format.Type, err)}
		}
		return c, never, err
	})
}

// source fetches the schemas that a schema refers to.
func (s *untyped) source(ctx context.Context, of Schema) (format.Source, error) {
	imports, err := s.registry.Imports(ctx, of)
	out := format.Source{Text: of.Text, Options: s.options}
	for _, i := range imports {
		out.Imports = append(out.Imports, format.Import(i))
	}
	return out, err
}

// checkType refuses a schema of another format.
func (s *untyped) checkType(other Type) error {
	if other != Type(s.format.Type) {
		return fmt.Errorf("it has the type %s, and this Serde is for %s", other, s.format.Type)
	}
	return nil
}
