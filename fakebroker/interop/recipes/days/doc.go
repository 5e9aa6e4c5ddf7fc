// Package days is empty, and stays because its path is released.
//
// Deprecated: Package zoo has the services with franz-go that run through harness.EveryDay.
package days
