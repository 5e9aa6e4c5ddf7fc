// Package heap tunes Go's heap for the command ottla. It changes nothing until Tune is called, so a broker inside a
// test leaves the heap of that program alone.
//
// Records in memory are no garbage, so a broker's heap grows with every write. That has two costs:
//
//	page faults   one for each 4 KiB; together a third of the CPU time of a Produce           pages.go
//	collections   one whenever the heap has doubled, from 4 MiB on; each scans all partitions   pace.go
//
// The package has no goroutine. A cleanup function of the runtime runs after each garbage collection.
package heap
