// Package otlp encodes metrics in the OpenTelemetry protocol, for PushTelemetry (KIP-714). It supports only gauges and
// sums with labels.
package otlp

import (
	"encoding/binary"
	"math"
	"slices"
	"time"
)

// Label is a name and a value.
type Label struct{ Key, Value string }

// Point is one number of a metric.
type Point struct {
	Name   string
	Labels []Label
	Sum    bool // a counter: Value is its total, or its delta
	Value  float64
}

// The fields of OTLP's messages that are written.
const (
	resourceMetrics = 1 // of MetricsData
	resource        = 1 // of ResourceMetrics
	scopeMetrics    = 2
	metrics         = 2 // of ScopeMetrics
	name            = 1 // of Metric
	gauge           = 5
	sum             = 7
	dataPoints      = 1 // of Gauge and Sum
	temporality     = 2 // of Sum
	monotonic       = 3
	startTime       = 2 // of NumberDataPoint
	pointTime       = 3
	asDouble        = 4
	pointLabels     = 7
	resourceLabels  = 1 // of Resource
	labelKey        = 1 // of KeyValue
	labelValue      = 2
	textValue       = 1 // of AnyValue
)

const (
	deltas      = 1
	accumulated = 2
)

// Append writes a MetricsData of one resource. Sums count from start to now, and are differences if delta is set.
func Append(dst []byte, resourceAttrs []Label, points []Point, start, now time.Time, delta bool) []byte {
	return message(dst, resourceMetrics, func(b []byte) []byte {
		b = message(b, resource, func(b []byte) []byte { return labels(b, resourceLabels, resourceAttrs) })
		return message(b, scopeMetrics, func(b []byte) []byte {
			for i := range points {
				b = message(b, metrics, func(b []byte) []byte { return metric(b, &points[i], start, now, delta) })
			}
			return b
		})
	})
}

func metric(b []byte, p *Point, start, now time.Time, delta bool) []byte {
	b = text(b, name, p.Name)
	kind := uint64(gauge)
	if p.Sum {
		kind = sum
	}
	return message(b, kind, func(b []byte) []byte {
		b = message(b, dataPoints, func(b []byte) []byte {
			if p.Sum {
				b = fixed(b, startTime, uint64(start.UnixNano()))
			}
			b = fixed(b, pointTime, uint64(now.UnixNano()))
			b = fixed(b, asDouble, math.Float64bits(p.Value))
			return labels(b, pointLabels, p.Labels)
		})
		if p.Sum {
			since := uint64(accumulated)
			if delta {
				since = deltas
			}
			b = number(number(b, temporality, since), monotonic, 1)
		}
		return b
	})
}

func labels(b []byte, field uint64, all []Label) []byte {
	for _, l := range all {
		b = message(b, field, func(b []byte) []byte {
			b = text(b, labelKey, l.Key)
			return message(b, labelValue, func(b []byte) []byte { return text(b, textValue, l.Value) })
		})
	}
	return b
}

// The wire types of protobuf that are written.
const (
	varint  = 0
	fixed64 = 1
	sized   = 2
)

// message encodes a nested message. It lets write append the content, and then inserts the length before it.
func message(b []byte, field uint64, write func([]byte) []byte) []byte {
	b = binary.AppendUvarint(b, field<<3|sized)
	at := len(b)
	b = write(b)
	return slices.Insert(b, at, binary.AppendUvarint(nil, uint64(len(b)-at))...)
}

func text(b []byte, field uint64, s string) []byte {
	b = binary.AppendUvarint(b, field<<3|sized)
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func fixed(b []byte, field, v uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.AppendUvarint(b, field<<3|fixed64), v)
}

func number(b []byte, field, v uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, field<<3|varint), v)
}
