// Package request turns the frames of a connection into Requests, and their responses into frames. It does what is
// common to all APIs, for brokers and controllers alike:
//
//	frame ──► header ──► SASL state ──► API and version ──► body ──► fault rules ──► Handler
//	frame ◄── throttle time ◄── fault rules ◄── profile ◄── Amend functions ◄── Request.Respond
//
// A Request also knows its client: what the client may do, its quotas, and which host name it is given for a broker.
//
// # Invariants
//
// A connection has one request at a time. Each request ends with exactly one call of Respond, RespondRaw, NoResponse or
// Close, from any goroutine. The connection then reuses the Request and its buffers.
//
// # Goroutines
//
// The connection's goroutine runs Server.Handle and the Handler, and owns the session. Fault rules add a goroutine for
// each hook, which may stop the broker, and for each request that is to arrive after its connection has closed.
package request
