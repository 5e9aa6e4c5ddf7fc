package when

import "strings"

var byteUnits = map[string]int64{"b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40}

// ByteUnit returns the bytes in a unit such as MB or GiB, or 0 for another word. A single letter counts as it does for
// Docker and Java.
func ByteUnit(name string) int64 { return byteUnits[strings.ToLower(name)] }
