// Package clockwork has the parts that the simulations share. Only tests use it, and everything runs on the test's
// goroutine.
//
//	Clock        an event queue, named random streams from one seed, and a trace
//	Network      delays, lost and duplicated packets, and cut routes; a Connection keeps packets in order
//	Fault        the table from which a seed draws what goes wrong
//	Search       plays many seeds, and checks that they reach the wanted situations
//	Mutants      planted bugs, each with a seed that finds it
//
// Two runs of a seed must have the same trace. A new draw from a stream changes what every seed does. After such a
// change, Mutants.Find searches new seeds for the planted bugs.
package clockwork
