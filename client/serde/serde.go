package serde

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
	"github.com/ottla-kafka/ottla/client/serde/internal/machine"
)

// Serde encodes and decodes the keys or the values of records as T, with a schema registry. The functions New of
// avroserde, protoserde and jsonserde make one. It is safe for concurrent use, and serves any number of topics.
type Serde[T any] struct {
	untyped
	format   format.Format[T]
	strategy SubjectStrategy
	header   string // the header that may name the schema

	own     cache[struct{}, format.Codec[T]]
	writers cache[string, *writer[T]] // by topic; without a limit, because the program chooses the topics
	readers cache[schemaName, *reader[T]]
	recent  [64]atomic.Pointer[reader[T]] // of readers, so that most records need no lock
	blame   blame
}

// untyped has the methods of a Serde that do not depend on T. So Go compiles them once, and not for each T.
type untyped struct {
	registry *Registry
	settings
}

func init() {
	format.Init = func(s, registry, f, opts any) error {
		return s.(initializer).init(registry.(*Registry), f, opts.([]Option))
	}
}

// initializer is a *Serde of any type.
type initializer interface {
	init(r *Registry, format any, opts []Option) error
}

var _ initializer = (*Serde[any])(nil)

func (s *Serde[T]) init(r *Registry, f any, opts []Option) error {
	if r == nil {
		return errors.New("the registry is nil: make one with serde.NewRegistry")
	}
	s.registry = r
	s.settings = r.defaults
	s.format = f.(format.Format[T])
	s.readers.limit = r.cacheSize
	for _, o := range opts {
		if o != nil {
			o(&s.settings)
		}
	}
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
func (s *Serde[T]) codec(ctx context.Context, subject string) (format.Codec[T], error) {
	return s.own.get(ctx, struct{}{}, func() (c format.Codec[T], never time.Time, err error) {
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
func (s *Serde[T]) checkType(other Type) error {
	if other != Type(s.format.Type) {
		return fmt.Errorf("it has the type %s, and this Serde is for %s", other, s.format.Type)
	}
	return nil
}
