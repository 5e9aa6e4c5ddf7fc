package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"sync"

	js "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// checker checks a text against one schema.
type checker func(text []byte) error

func validator(text string, imports []serde.Import, reading bool) func() (checker, error) {
	return sync.OnceValues(func() (checker, error) {
		compile := func() (*js.Schema, error) { return seam.Compile(text, imports, false) }
		root, err := compile()
		if err != nil {
			return nil, err
		}
		check := seam.Checker(root, compile, reading, !reading)
		indexEnums(root)
		return check, nil
	})
}

// JSON implements schema.Values: it returns the payload without blanks, also if that violates the schema.
func (s *Schema) JSON(payload []byte) ([]byte, error) { return compact(payload, s.reading) }

// Payload implements schema.Values. Unlike JSON, it checks formats.
func (s *Schema) Payload(text []byte) ([]byte, error) { return compact(text, s.writing) }

func compact(payload []byte, validator func() (checker, error)) ([]byte, error) {
	check, err := validator()
	if err != nil {
		return nil, err
	}
	err = check(payload)
	if _, violates := errors.AsType[*js.ValidationError](err); violates {
		_, reasons, _ := strings.Cut(err.Error(), "\n- ") // the first line only has the schema's address
		err = errors.New(nextReason().ReplaceAllString(reasons, "; "))
	} else if err != nil && err != seam.ErrTooMuchWork { // that is JSON, and can be shown
		return nil, err
	}
	var out bytes.Buffer
	_ = json.Compact(&out, payload) // check has parsed it
	return out.Bytes(), err
}

var nextReason = lazy.Regexp(`\n *- `)
