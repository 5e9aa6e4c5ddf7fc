// Package errresp builds the response to a request that failed as a whole, like getErrorResponse of Kafka's request
// classes. Kafka puts the code at the top of a response, at each item that the request names, or in both places. Tables
// by API key record which. All functions are pure.
package errresp
