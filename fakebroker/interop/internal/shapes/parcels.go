package shapes

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// Parcel is the value of the shape Parcels.
type Parcel struct {
	Weight   float64           `json:"weight" avro:"weight"`
	Fragile  bool              `json:"fragile" avro:"fragile"`
	Note     string            `json:"note" avro:"note"`
	Labels   map[string]string `json:"labels" avro:"labels"`
	Scans    []Scan            `json:"scans" avro:"scans"`
	Customer int32             `json:"customer" avro:"customer"`
}

// Scan is a part of a Parcel.
type Scan struct {
	Place    Place     `json:"place" avro:"place"`
	Readings []float64 `json:"readings" avro:"readings"`
}

// Place is a part of a Scan.
type Place struct {
	City string  `json:"city" avro:"city"`
	Lat  float64 `json:"lat" avro:"lat"`
	Lon  float64 `json:"lon" avro:"lon"`
}

// Sum implements Document.
func (p Parcel) Sum() uint64 {
	sum := uint64(p.Customer) + uint64(len(p.Note)+len(p.Labels))
	for _, scan := range p.Scans {
		sum += math.Float64bits(scan.Place.Lat) + uint64(len(scan.Readings))
	}
	return sum
}

// newParcel has blanks as Python writes them. Most parcels are near size, and a few have four times that. The customer
// comes last, and half of the customers are above 9.
func newParcel(random *rand.Rand, word func() string, size int) []byte {
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	size += int(3 * float64(size) * math.Pow(random.Float64(), 3))

	b := fmt.Appendf(nil, `{"weight": %.3f, "fragile": %t, "note": "`, 30*random.Float64(), random.IntN(4) == 0)
	for len(b) < size/4 {
		b = fmt.Append(b, word(), pick(` `, `\n`, `\t`, `\"`, `\\`, `\/`, `\u00df`, `\ud83d\udce6`, `é`, `→`, `<&>`))
	}
	b = append(b, `", "labels": {`...)
	for i := 0; i == 0 || len(b) < size/2; i++ {
		b = fmt.Appendf(b, `"%s-%d": "%s", `, word(), i, word())
	}
	b = append(b[:len(b)-2], `}, "scans": [`...)
	for i := 0; i == 0 || len(b) < size-100; i++ {
		readings := make([]string, random.IntN(5))
		for r := range readings {
			readings[r] = fmt.Sprintf(pick("%.2f", "%.3e", "%v"), 20*random.NormFloat64())
		}
		b = fmt.Appendf(b, `{"place": {"city": "%s", "lat": %.5f, "lon": %.5f}, "readings": [%s]}, `,
			pick("Köln", "東京", `S\u00e3o Paulo`, "Oslo"), 1+80*random.Float64(), 360*random.Float64()-180,
			strings.Join(readings, ", "))
	}
	return fmt.Appendf(b[:len(b)-2], `], "customer": %d}`, random.IntN(20))
}
