// Package sweep gives a whole broker what programs and operators send by mistake, in virtual time. All code is in test
// files.
//
//	OTTLA_EFFORT=2000 go test -tags explore ./fakebroker/internal/sim/sweep
//	OTTLA_EFFORT=seed=17 go test -tags explore ./fakebroker/internal/sim/sweep -run TestRequests -v
//
// TestRequests sends well-formed requests. Most values are right, and follow earlier responses, so that the requests
// get deep into groups, transactions and sessions. No handler recovers from a panic, because its state may be half
// changed. So a panic ends the test's process, and the last line of the output before it names the seed. A run of
// one seed prints all requests and responses.
//
// TestLargestTimes gives each config that is a time its largest value, which people write for "never".
package sweep
