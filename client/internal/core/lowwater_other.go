//go:build !linux

package core

import "io"

func lowWaterOf(io.Reader) lowWater { return lowWater{} }
