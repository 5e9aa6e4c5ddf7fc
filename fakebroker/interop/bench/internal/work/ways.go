package work

import "github.com/ottla-kafka/ottla/fakebroker/interop/internal/shapes"

// Way is a way in or out: a call of the SDK, or a command. The payload of its job is a shape, and package ways runs it.
type Way string

// The ways.
const (
	Fill Way = "fill" // franz-go writes the input of another way

	Batches      Way = "batches"
	PerPartition Way = "per-partition"
	Serve        Way = "serve"
	Share        Way = "share"
	TypedRun     Way = "typed-run"
	TypedSubmit  Way = "typed-submit"
	Table        Way = "table"

	ProduceJSONL  Way = "produce-jsonl"
	ConsumeJSONL  Way = "consume-jsonl"
	ConsumeFilter Way = "consume-filter"
	ConsumeDecode Way = "consume-decode"
	CopyTopic     Way = "copy"
)

// IsCommand reports whether Ottla's part is the command ottla.
func (w Way) IsCommand() bool {
	switch w {
	case ProduceJSONL, ConsumeJSONL, ConsumeFilter, ConsumeDecode, CopyTopic:
		return true
	}
	return false
}

// Format says how a way decodes or encodes values. Without one, it takes their bytes.
type Format string

// The formats.
const (
	JSON     Format = "json"
	Avro     Format = "avro"
	Protobuf Format = "protobuf"
)

// HasSchema reports whether the format needs a schema registry.
func (f Format) HasSchema() bool { return f == Avro || f == Protobuf }

// Shape returns the payload of a job with a Way.
func (j Job) Shape() shapes.Shape { return shapes.Shape(j.Payload) }

// fits reports whether a value has the job's size. Those of a shape differ in size.
func (j *Job) fits(value []byte) bool { return len(value) == j.Size || (j.Way != "" && len(value) > 0) }
