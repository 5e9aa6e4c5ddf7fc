// Package api has the handler of each Kafka API, in a file that is named after it unless it only passes the request on.
// A Broker serves broker listeners, and a Controller serves controller listeners. Handlers that both have take a Node.
//
// A handler validates a request, calls the part that does the work, and builds the response in the request's version.
// Package authz has checked the permissions before, except where its table says otherwise. Handlers run under the rules
// of request.Handler. A transactional Produce request that has to wait for its coordinator gets a goroutine of its own.
//
// To add an API, write its handler, and add it to a table in table*.go and to the table of package authz. For fault
// rules to reject it, add it to a table of package errresp too.
package api
