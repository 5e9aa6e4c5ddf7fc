// Package shapespb has the documents of package shapes in Protobuf. After a change, run this here:
//
//	protoc --go_out=. --go_opt=paths=source_relative shapes.proto
package shapespb

import (
	_ "embed" // for Schema
	"math"
)

// Schema is the file with both messages. Order is its first, and Parcel its second.
//
//go:embed shapes.proto
var Schema string

// Sum equals that of the same shapes.Order.
func (o *Order) Sum() uint64 {
	sum := uint64(o.Customer) + uint64(len(o.Id))
	for _, item := range o.Items {
		sum += uint64(item.Quantity) + uint64(len(item.Title))
	}
	return sum
}

// Sum equals that of the same shapes.Parcel.
func (p *Parcel) Sum() uint64 {
	sum := uint64(p.Customer) + uint64(len(p.Note)+len(p.Labels))
	for _, scan := range p.Scans {
		sum += math.Float64bits(scan.GetPlace().GetLat()) + uint64(len(scan.Readings))
	}
	return sum
}
