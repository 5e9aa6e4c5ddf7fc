package serde

import (
	"fmt"
	"net/http"
)

// Error is a request to the registry that has failed. It never contains a password or a token.
type Error struct {
	URL     string // of the registry
	Status  int    // the HTTP status; 0 if there was no response
	Code    int    // Confluent's error_code, such as 40401 for an unknown subject; 0 if the response has none
	Message string // from the registry
	Err     error  // why there was no response, or why it cannot be read
}

// Error says what failed, and what to check.
func (e *Error) Error() string {
	text := fmt.Sprintf("the schema registry at %s responded with %d %s", e.URL, e.Status, http.StatusText(e.Status))
	switch {
	case e.Status == 0:
		return fmt.Sprintf("cannot reach the schema registry at %s: %v", e.URL, e.Err)
	case e.Err != nil:
		text += ": " + e.Err.Error()
	case e.Code != 0:
		text += fmt.Sprintf(": %s (error_code %d)", e.Message, e.Code)
	}
	switch {
	case e.Status == http.StatusUnauthorized, e.Status == http.StatusForbidden:
		text += "; check the credentials and their permissions"
	case e.Unavailable() && !e.retriable():
		text += "; check that the URL is that of a schema registry"
	}
	return text
}

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

// Unavailable reports whether the request may succeed once the registry, or the access to it, is repaired. It is false
// only if the registry has refused the schema or does not have it.
func (e *Error) Unavailable() bool {
	switch e.Status {
	case http.StatusNotFound:
		return e.Code/100 != http.StatusNotFound // a plain 404 comes from a proxy or a wrong path
	case http.StatusConflict, http.StatusUnprocessableEntity:
		return e.Code == 0
	}
	return true
}

// retriable reports whether the same request may succeed in a moment, or at another URL.
func (e *Error) retriable() bool {
	return e.Status == 0 || e.Status == http.StatusRequestTimeout || e.Status == http.StatusTooManyRequests || e.Status >= 500
}
