package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"

	js "github.com/santhosh-tekuri/jsonschema/v6"
)

// JSON implements schema.Values: it returns the payload without blanks, if the schema allows it.
func (s *Schema) JSON(payload []byte) ([]byte, error) {
	value, err := js.UnmarshalJSON(bytes.NewReader(payload))
	if err != nil {
		return nil, err
	}
	if err := s.root.Validate(value); err != nil {
		if _, reasons, ok := strings.Cut(err.Error(), "\n- "); ok { // the first line only has the schema's address
			err = errors.New(strings.ReplaceAll(reasons, "\n- ", "; "))
		}
		return nil, err
	}
	var out bytes.Buffer
	err = json.Compact(&out, payload)
	return out.Bytes(), err
}

// Payload implements schema.Values.
func (s *Schema) Payload(text []byte) ([]byte, error) { return s.JSON(text) }
