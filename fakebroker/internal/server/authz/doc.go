// Package authz checks the permissions that each API needs, before its handler runs. It makes the same checks as Apache
// Kafka, in the same order. A test in package server compares them with a recording.
//
// A check removes the denied items from the request and passes the rest to the handler. With Request.Amend it then adds
// errors for the denied items to the response, and removes what the client may not see. An API without an entry in the
// table is denied to every client.
//
// Checks run on the connection's goroutine. Amend functions run on the goroutine that responds.
package authz
