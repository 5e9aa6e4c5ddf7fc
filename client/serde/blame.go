package serde

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/serde/internal/cache"
	"github.com/ottla-kafka/ottla/client/serde/internal/format"
	"github.com/ottla-kafka/ottla/client/serde/internal/machine"
)

const (
	// keepBlame is the longest time for which the records of a blamed id cause no request.
	keepBlame = 10 * time.Second
	// maxWitnesses is how many schemas are requested to find one that the registry still serves. Some may be deleted.
	maxWitnesses = 3
)

// blame lets goroutines share the machine.
type blame struct {
	mu      sync.Mutex
	machine machine.Blame
}

func (b *blame) failed(name schemaName, e machine.Evidence) (machine.State, time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.machine.Failed(time.Now(), machine.ID{Topic: name.topic, Name: name.bytes}, e)
}

func (b *blame) clear(name schemaName) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.machine.Clear(machine.ID{Topic: name.topic, Name: name.bytes})
}

// schemaError means that a record's schema is unknown or unusable, or does not fit the program.
type schemaError struct {
	cause  error
	advice string
	blamed bool
	doubt  bool // only a witness is missing
	misfit bool // the schema is known, and does not fit the program
}

func (e *schemaError) Error() string { return e.cause.Error() + "; " + e.advice }

// Unavailable makes a consumer wait until the record is blamed.
func (e *schemaError) Unavailable() bool { return !e.blamed }

// Misfit makes a consumer hold back only the record's partition.
func (e *schemaError) Misfit() bool { return e.misfit }

// InDoubt makes a consumer decode other records of the topic, one of which may become a witness.
func (e *schemaError) InDoubt() bool { return e.doubt }

// Unwrap hides a cause that would make a consumer wait for a blamed record.
func (e *schemaError) Unwrap() error {
	if e.blamed && isUnavailable(e.cause) {
		return nil
	}
	return e.cause
}

func isUnavailable(err error) bool {
	var e interface{ Unavailable() bool }
	return errors.As(err, &e) && e.Unavailable()
}

// dependsOnID reports whether another id might have been served. All other errors are outages, or faults of the
// program.
func dependsOnID(name schemaName, err error) bool {
	e, responded := errors.AsType[*Error](err)
	if !responded {
		return !isUnavailable(err)
	}
	noGUIDs := name.bytes[0] == magicGUID && e.noRoute()
	return !e.Unavailable() || noGUIDs || e.Status == http.StatusForbidden
}

// judge returns the error for the records whose schema could not be loaded, and how long it holds.
func (s *untyped) judge(ctx context.Context, name schemaName, cause error) (time.Duration, error) {
	if !dependsOnID(name, cause) {
		s.blame.clear(name)
		return cache.KeepFailure, cause
	}
	var evidence machine.Evidence
	if e, ok := errors.AsType[*Error](cause); ok {
		evidence.Forbidden = e.Status == http.StatusForbidden
		if !isNotFound(e) { // otherwise each URL was asked
			s.registry.leave(e.URL)
		}
		if !evidence.Forbidden {
			cause = fmt.Errorf("%w; the registry may lag, the right to read the subject may be missing, "+
				"or the record was not written with this registry", cause)
		}
	}
	if !s.givesUp && !evidence.Forbidden {
		evidence.Witness = s.hasWitness(ctx, name.topic)
	}
	state, wait := s.blame.failed(name, evidence)
	out := &schemaError{cause: cause, blamed: state == machine.Blamed}
	switch state {
	case machine.Blamed:
		out.advice = fmt.Sprintf("that has lasted for %v, so the record is given up", wait)
		return max(cache.KeepFailure, min(wait, keepBlame)), out
	case machine.OnNotice:
		out.advice = fmt.Sprintf("the record waits, and is given up if that lasts for %v", wait)
	default:
		out.doubt = !evidence.Forbidden
		out.advice = "nothing shows that the record is at fault, so it waits; " +
			"to go on without it, pass serde.GiveUpAfter"
	}
	return cache.KeepFailure, out
}

// judgeValue returns the error for a record that m has not decoded. A type that does not fit is the program's fault,
// unless the type is foreign.
func (s *untyped) judgeValue(r *reader, m *format.Message, cause error) error {
	if errors.Is(cause, format.ErrTooManyValues) {
		cause = fmt.Errorf("%w, which serde.LimitValues refuses", cause)
	}
	cause = fmt.Errorf("schema %s: %w", r.id, cause)

	if _, misfit := errors.AsType[format.Misfit](cause); !misfit {
		return cause
	}
	foreign, lookupErr := s.isForeign(r.topic, m)
	if foreign {
		return cause
	}

	if state, _ := s.blame.failed(r.schemaName, machine.Evidence{}); state == machine.Blamed { // by GiveUpAfter
		return cause
	}
	advice := s.adviceFor(r.topic, m)
	if lookupErr != nil { // only as text: the record waits for its type, and not because of an outage
		advice = fmt.Sprintf("the registry may know more (%v); %s", lookupErr, advice)
	}
	return &schemaError{cause: cause, misfit: true, doubt: !m.Own,
		advice: advice + "; except in a Table, the record waits; to go on without it, pass serde.GiveUpAfter"}
}

// adviceFor says what ends the wait of a record of the type m, which does not fit.
func (s *untyped) adviceFor(topic string, m *format.Message) string {
	const unproven = "nothing shows that the topic has the program's type: correct the program or its topics"
	switch {
	case m.Own:
		return "correct the program"
	case !s.hasNamedType(), s.registersFor(topic):
		return "no record of the topic has fit so far: correct the program or its topics"
	case Type(s.format.Type) == Protobuf && !s.versionsNameTypes():
		return unproven + "; if the topic has several messages, read them all with protoserde.New[proto.Message]"
	}
	return unproven + ", or register its schema for the topic if that type is yet to come"
}

// workingReaders returns the readers that have read a record of the topic, some of them twice.
func (s *untyped) workingReaders(topic string) []*reader {
	all := s.readers.Loaded()
	for i := range s.recent { // the cache may have dropped these
		all = append(all, s.recent[i].Load())
	}
	return slices.DeleteFunc(all, func(r *reader) bool { return r == nil || r.topic != topic || !r.worked.Load() })
}

// hasWitness reports whether the registry still serves a schema with which a record of the topic was decoded. It sends
// a request, because a cached schema says nothing about the registry or the rights of today.
func (s *untyped) hasWitness(ctx context.Context, topic string) bool {
	all := s.workingReaders(topic)
	slices.SortFunc(all, func(a, b *reader) int { return strings.Compare(b.bytes, a.bytes) }) // the newest first
	all = slices.Compact(all)
	for _, r := range all[:min(len(all), maxWitnesses)] {
		_, err := s.registry.schema(ctx, r.path)
		if err == nil || isUnavailable(err) {
			return err == nil
		}
	}
	return false
}
