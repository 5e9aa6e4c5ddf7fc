// Package control serves the control API of 'ottla serve' and 'ottla dev'. Tests in any language use it to reset the
// cluster, inject faults and wait.
//
// Each route is a line of the table in routes.go, with Go types for its request and its response. The tags of these
// types drive both the checks of a request (fields.go) and the OpenAPI document (openapi.go).
//
// Calls run on the goroutines of net/http, side by side. Only /clean and /reset run alone: they end the other calls
// first.
package control
