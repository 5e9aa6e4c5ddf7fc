package config

import "time"

// Never is the longest time that a config yields. People write the largest number to turn something off, and a
// time.Duration holds only 292 years. The sum of two such times still fits.
const Never = 100 * 365 * 24 * time.Hour

// Duration converts the value of a config that counts a unit of time. The result is between -Never and Never.
func Duration(n int64, unit time.Duration) time.Duration {
	most := int64(Never / unit)
	return time.Duration(min(max(n, -most), most)) * unit
}

// Millis returns a broker config that is given in milliseconds; see Duration.
func (l *Layers) Millis(name string) time.Duration { return Duration(l.Int(name), time.Millisecond) }

// Millis is Layers.Millis in this scope.
func (s Scope) Millis(name string) time.Duration { return Duration(s.Int(name), time.Millisecond) }
