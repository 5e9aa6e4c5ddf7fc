package schemajson

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// Origin says with what a key or a value was decoded.
type Origin struct {
	Schema string // from seam.Frame.String; empty if the JSON was not decoded from a record
	Type   string // from seam.Reading; dumps of the first releases have none
}

// parse returns the schema and its language. ok is false if Schema is not from seam.Frame.String.
func (o Origin) parse() (choice Choice, language string, ok bool) {
	comma := strings.LastIndex(o.Schema, ", ")
	blank := strings.LastIndexByte(o.Schema[:max(comma, 0)], ' ')
	if blank < 0 {
		return choice, "", false
	}
	choice = Choice{Subject: o.Schema[:blank], Version: o.Schema[blank+1 : comma]}
	number, err := strconv.Atoi(choice.Version)
	if choice.Subject == "schema" { // the registry has named no subject
		choice = Choice{ID: number}
	}
	return choice, o.Schema[comma+2:], err == nil
}

// ErrChanges means that JSON of one schema would become another type or value with the chosen schema.
var ErrChanges = errors.New("the chosen schema would change it")

// maxOrigins is how many frames a Copier keeps.
const maxOrigins = 1000

// Copier finds the frames that encode decoded JSON again, with its type unchanged. It is for one side of one topic, and
// not safe for concurrent use.
type Copier struct {
	Schemas *seam.Client
	Chosen  *seam.Frame // the schema of all records; nil means that each keeps its own
	Message string      // the Protobuf message that was chosen, if any

	frames map[Origin]*seam.Frame
}

// Frame returns the frame for JSON. It is Chosen if the JSON has no origin.
func (c *Copier) Frame(ctx context.Context, from Origin, json []byte) (frame *seam.Frame, err error) {
	if from == (Origin{}) {
		return c.Chosen, nil
	}
	frame = c.frames[from]
	if frame == nil {
		frame, err = c.find(ctx, from)
		if frame == nil {
			return nil, err
		}
		if c.frames == nil || len(c.frames) >= maxOrigins {
			c.frames = map[Origin]*seam.Frame{}
		}
		c.frames[from] = frame
	}
	if from.Type == "" && c.Message == "" && strings.HasSuffix(from.Schema, ", Protobuf") {
		return frame, checkOneMessage(frame, json)
	}
	return frame, nil
}

func (c *Copier) find(ctx context.Context, from Origin) (*seam.Frame, error) {
	choice, language, ok := from.parse()
	switch {
	case c.Chosen == nil && from.Schema == "":
		return nil, nil
	case c.Chosen == nil && !ok:
		return nil, fmt.Errorf(`%q names no schema: expected a text such as "orders-value 3, Avro"`, from.Schema)
	case c.Chosen == nil:
		return c.original(ctx, choice, from)
	case ok && language != c.Chosen.Language(): // a conversion: the names of the types have nothing to do with each other
		return c.Chosen, nil
	}
	frame, err := c.sameType(from, choice.Subject)
	if err != nil {
		return frame, err
	}
	if !ok || frame.Kind() != "PROTOBUF" || frame.String() == from.Schema {
		return frame, nil
	}
	source, err := c.original(ctx, choice, from)
	if e, ok := errors.AsType[*registry.Error](err); errors.Is(err, seam.ErrUnreachable) || (ok && isOutage(e)) {
		return nil, err
	}
	if err != nil { // the records come from another registry
		return frame, nil
	}
	if err := frame.CheckSource(source); err != nil {
		return nil, fmt.Errorf("%w: %w (%v)", ErrChanges, err, frame)
	}
	return frame, nil
}

// isOutage reports whether the registry has failed. Its codes begin with the HTTP status.
func isOutage(e *registry.Error) bool { return e.Code/100 >= http.StatusInternalServerError }

// original returns the frame with which JSON was decoded.
func (c *Copier) original(ctx context.Context, choice Choice, from Origin) (*seam.Frame, error) {
	frame, err := Frame(ctx, c.Schemas, choice)
	switch {
	case err != nil:
		return nil, err
	case !strings.HasSuffix(from.Schema, ", "+frame.Language()):
		return nil, fmt.Errorf("this registry has another schema under that name (%v)", frame)
	case from.Type == "":
		return frame, nil
	}
	return frame.As(from.Type)
}

// sameType returns the chosen schema's frame for the type of the JSON. subject is that of the JSON.
func (c *Copier) sameType(from Origin, subject string) (*seam.Frame, error) {
	if from.Type == "" {
		return c.Chosen, nil
	}
	frame, err := c.Chosen.As(from.Type)
	renamed := c.Chosen.Kind() == "AVRO" && c.Chosen.Type() != "" && subject == c.Chosen.Subject // with an alias
	switch {
	case err != nil && renamed:
		return c.Chosen, nil
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrChanges, err)
	case c.Message != "" && frame.Type() != c.Chosen.Type():
		return nil, fmt.Errorf("%w: it is a %s, not a %s", ErrChanges, from.Type, c.Chosen.Type())
	}
	return frame, nil
}

// checkOneMessage refuses JSON that does not name its message, if it fits another one besides the frame's.
func checkOneMessage(frame *seam.Frame, json []byte) error {
	if _, err := frame.Encode(json); err != nil || frame.Kind() != "PROTOBUF" {
		return nil // the caller's Encode reports it
	}
	for _, name := range frame.Types() {
		other, err := frame.As(name)
		if err != nil || name == frame.Type() {
			continue
		}
		if _, err := other.Encode(json); err == nil {
			return fmt.Errorf("it names no message, and fits both %s and %s: choose one with --value-message or "+
				"--key-message, or consume the records again", frame.Type(), name)
		}
	}
	return nil
}
