package datatypes

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// number is what Java's IntegerSerializer, LongSerializer, FloatSerializer or DoubleSerializer writes: big-endian bytes.
type number struct {
	name    string
	size    int // in bytes
	isFloat bool
}

// numbers has each number by Protobuf's name and by Java's.
var numbers = map[string]number{
	"int32": {"int32", 4, false}, "int": {"int32", 4, false}, "integer": {"int32", 4, false},
	"int64": {"int64", 8, false}, "long": {"int64", 8, false},
	"float": {"float", 4, true}, "double": {"double", 8, true},
}

// String implements Type.
func (n number) String() string { return n.name }

// Type implements Type.
func (n number) Type() string { return n.name }

// Read implements Type.
func (n number) Read(data []byte) (seam.Reading, error) {
	if len(data) != n.size {
		return seam.Reading{}, fmt.Errorf("the data has %s, and the type %s has %d", shown.Count(len(data), "byte"), n.name, n.size)
	}
	r := seam.Reading{Type: n.name}
	switch {
	case n.isFloat && n.size == 4:
		r.JSON = floatJSON(float64(math.Float32frombits(binary.BigEndian.Uint32(data))), 32)
	case n.isFloat:
		r.JSON = floatJSON(math.Float64frombits(binary.BigEndian.Uint64(data)), 64)
	case n.size == 4:
		r.JSON = strconv.AppendInt(nil, int64(int32(binary.BigEndian.Uint32(data))), 10)
	default:
		r.JSON = strconv.AppendInt(nil, int64(binary.BigEndian.Uint64(data)), 10)
	}
	return r, nil
}

// floatJSON writes a float as JavaScript does. JSON has no numbers that are not finite, so those are strings.
func floatJSON(f float64, bits int) []byte {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return []byte(`"NaN"`)
	case math.IsInf(f, 1):
		return []byte(`"Infinity"`)
	case math.IsInf(f, -1):
		return []byte(`"-Infinity"`)
	case size != 0 && (size < 1e-6 || size >= 1e21):
		return strconv.AppendFloat(nil, f, 'e', -1, bits)
	}
	return strconv.AppendFloat(nil, f, 'f', -1, bits)
}

// floatText leaves out the further forms that Go parses, such as 0x1p4.
var floatText = lazy.Regexp(`^([-+]?([\d.]+([eE][-+]?\d+)?|Infinity)|NaN)$`)

// Encode implements Type. The number may be in quotes.
func (n number) Encode(json []byte) ([]byte, error) {
	text := strings.TrimSpace(string(json))
	if inner, err := strconv.Unquote(text); err == nil {
		text = inner
	}
	if !n.isFloat {
		i, err := strconv.ParseInt(text, 10, 8*n.size)
		if err != nil {
			most := int64(math.MaxInt64) >> (64 - 8*n.size)
			return nil, fmt.Errorf("%.50q is no %s: expected a whole number from %d to %d", text, n.name, -most-1, most)
		}
		return n.bytes(uint64(i)), nil
	}

	f, err := strconv.ParseFloat(text, 8*n.size)
	switch {
	case err != nil || !floatText().MatchString(text):
		return nil, fmt.Errorf("%.50q is no %s: expected a number in its range, such as 1.5 or 2e-3", text, n.name)
	case n.size == 4:
		return n.bytes(uint64(math.Float32bits(float32(f)))), nil
	case math.IsNaN(f):
		const javaNaN = 0x7ff8 << 48 // Go's has another payload
		return n.bytes(javaNaN), nil
	}
	return n.bytes(math.Float64bits(f)), nil
}

func (n number) bytes(bits uint64) []byte { return binary.BigEndian.AppendUint64(nil, bits)[8-n.size:] }
