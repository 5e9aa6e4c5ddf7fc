// Package zoo judges harness.EveryDay by services that are written in the habits of public ones.
//
// Each correct service must pass all days. Each of the others has one ordinary bug, or cannot work in virtual time. It
// must fail on the days that its row names, with a report that points at the cause.
//
// A plain run is a sample: the services with Ottla's client, each on one or two days. The other clients need the overlay.
// OTTLA_EFFORT=full .ci/run days runs everything:
//
//	ottla test --write-overlay overlay.json
//	OTTLA_EFFORT=full go test -overlay overlay.json -timeout 1h -v ./zoo
//
// To see the days of one service as its team would:
//
//	OTTLA_ZOO=1 go test -v ./zoo -run TestService/ottla_forwarder
package zoo
