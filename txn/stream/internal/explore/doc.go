// Package explore has only tests, with the build tag explore. They run random stream applications on the built-in
// broker, in virtual time.
//
// A seed draws a graph of operators, its inputs, and troubles: odd records, and events in the life of the application.
// The results must equal those of a plain loop over the inputs. Or Run must refuse, with a reason that a trouble
// allows. The application must also catch up in time, and Health must then report no problem.
//
// Each derived table must also fit the final rows of its parents, whatever the log has warned of; see fits_test.go.
// Every third seed checks only that. It puts any operator behind any other, with slow producers and wrong clocks.
//
// Every sixth seed is about late records; see late_test.go. A wrong result passes only if a metric and a warning both
// say that it may be wrong. Input that is in order must raise neither.
//
// Every twelfth seed takes the next trouble of troubles_test.go or inputs_test.go, and draws a graph that it fits.
//
// Every fifth seed also draws an application whose inputs gain partitions; see growth_test.go.
//
// To add an operator, give it an entry in operators_test.go: how to build it, and its plain loop. To add a trouble,
// give it an entry in troubles_test.go, or in inputs_test.go if it is about times.
// A run of many seeds fails unless it has reached each entry.
//
//	OTTLA_EFFORT=5000 go test -tags explore ./txn/stream/internal/explore
//	OTTLA_EFFORT=seed=17 go test -tags explore -v ./txn/stream/internal/explore
package explore
