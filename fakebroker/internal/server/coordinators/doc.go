// Package coordinators hosts the group, transaction and share coordinators of a broker. Their logic is in the packages
// group, transaction and share, and package coordinator runs it. This package gives them their logs, loads and unloads
// them as leadership moves, and routes requests to them.
//
// A broker coordinates a key while it leads the key's partition of the internal topic. Coordinators apply an image
// after the partitions do, and before handlers see it.
//
// Each of the three kinds has one goroutine. Callbacks run on it and must not block.
package coordinators
