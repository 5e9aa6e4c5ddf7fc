package telemetry

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Kind says how a new value of a metric relates to the previous one.
type Kind uint8

const (
	Gauge Kind = iota // replaces it
	Total             // replaces it; cumulative since the client started
	Delta             // is added to it
)

// A Number is one value of a metric.
type Number struct {
	Name   string // such as org.apache.kafka.producer.record.send.total
	Labels map[string]string
	Kind   Kind
	Value  float64
}

// Limits for one push. Resource labels are copied to every value, so a small push could otherwise take much memory.
const (
	maxPushed        = 10_000 // numbers
	maxResource      = 32     // labels
	maxResourceBytes = 4096
)

// decoder holds the state of Decode.
type decoder struct {
	resource map[string]string
	name     string
	kind     Kind
	found    []Number
}

// Decode reads the gauges and sums of an OTLP MetricsData message. A histogram becomes NAME.count and NAME.sum. Each
// value gets the labels of its resource and its data point. Unknown fields are skipped.
func Decode(b []byte) ([]Number, error) {
	var r decoder
	err := messages(b, 1, func(resourceMetrics []byte) error {
		r.resource = make(map[string]string)
		err := messages(resourceMetrics, 1, func(resource []byte) error {
			if len(resource) > maxResourceBytes {
				return fmt.Errorf("a resource has %d bytes, %d are taken", len(resource), maxResourceBytes)
			}
			return labels(resource, 1, r.resource)
		})
		if err != nil {
			return err
		}
		if len(r.resource) > maxResource {
			return fmt.Errorf("a resource has %d labels, %d are taken", len(r.resource), maxResource)
		}
		return messages(resourceMetrics, 2, func(scopeMetrics []byte) error { return messages(scopeMetrics, 2, r.metric) })
	})
	if err != nil {
		return nil, fmt.Errorf("metrics in OTLP: %w", err)
	}
	return r.found, nil
}

// messages calls f with each message that the field number holds.
func messages(b []byte, number uint64, f func([]byte) error) error {
	return fields(b, func(m *field) error {
		if m.number != number {
			return nil
		}
		if m.wire != sized {
			return errDamaged
		}
		return f(m.bytes)
	})
}

func (r *decoder) metric(b []byte) error {
	r.name = ""
	return fields(b, func(f *field) error {
		if f.wire != sized {
			return nil
		}
		r.kind = Gauge
		switch f.number {
		case 1:
			r.name = strings.ToValidUTF8(string(f.bytes), "?")
		case 5:
			return messages(f.bytes, 1, r.number)
		case 7, 9: // sum, histogram
			temporality := func(m *field) error {
				if m.number == 2 && m.wire == varint {
					r.kind = map[uint64]Kind{1: Delta, 2: Total}[m.value]
				}
				return nil
			}
			if err := fields(f.bytes, temporality); err != nil {
				return err
			}
			if f.number == 9 {
				return messages(f.bytes, 1, r.histogram)
			}
			return messages(f.bytes, 1, r.number)
		}
		return nil
	})
}

func (r *decoder) number(b []byte) error {
	if len(r.found) >= maxPushed {
		return fmt.Errorf("there are more than %d numbers", maxPushed)
	}
	n := Number{Name: r.name, Labels: maps.Clone(r.resource), Kind: r.kind}
	err := fields(b, func(f *field) error {
		switch {
		case f.number == 4 && f.wire == fixed64:
			n.Value = f.double()
		case f.number == 6 && f.wire == fixed64:
			n.Value = float64(int64(f.value))
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.found = append(r.found, n)
	return labels(b, 7, n.Labels)
}

func (r *decoder) histogram(b []byte) error {
	if len(r.found) >= maxPushed {
		return fmt.Errorf("there are more than %d numbers", maxPushed)
	}
	count := Number{Name: r.name + ".count", Labels: maps.Clone(r.resource), Kind: r.kind}
	sum := Number{Name: r.name + ".sum", Labels: count.Labels, Kind: r.kind}
	err := fields(b, func(f *field) error {
		switch {
		case f.number == 4 && f.wire == fixed64:
			count.Value = float64(f.value)
		case f.number == 5 && f.wire == fixed64:
			sum.Value = f.double()
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.found = append(r.found, count, sum)
	return labels(b, 9, count.Labels)
}

// labels adds the attributes in the given field to into. List and map values become empty strings.
func labels(b []byte, number uint64, into map[string]string) error {
	return messages(b, number, func(attribute []byte) error {
		key, value := "", ""
		err := fields(attribute, func(f *field) error {
			switch {
			case f.number == 1 && f.wire == sized:
				key = strings.ToValidUTF8(string(f.bytes), "?")
			case f.number == 2 && f.wire == sized:
				return fields(f.bytes, func(v *field) error { value = text(v); return nil })
			}
			return nil
		})
		into[key] = value
		return err
	})
}

func text(v *field) string {
	switch v.number {
	case 1:
		return strings.ToValidUTF8(string(v.bytes), "?")
	case 2:
		return strconv.FormatBool(v.value != 0)
	case 3:
		return strconv.FormatInt(int64(v.value), 10)
	case 4:
		return strconv.FormatFloat(v.double(), 'g', -1, 64)
	}
	return ""
}

// key identifies a time series within one client.
func (n *Number) key() string {
	var b strings.Builder
	b.WriteString(n.Name)
	for _, l := range n.LabelNames() {
		fmt.Fprintf(&b, "\x00%s=%s", l, n.Labels[l])
	}
	return b.String()
}

// LabelNames are the names of the labels in order.
func (n *Number) LabelNames() []string { return slices.Sorted(maps.Keys(n.Labels)) }
