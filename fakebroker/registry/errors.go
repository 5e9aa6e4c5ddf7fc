package registry

import (
	"fmt"
	"net/http"
	"strings"
)

// Error is an error response of the registry. Code is Confluent's error_code, which clients check.
type Error struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return fmt.Sprintf("%s (error_code %d)", e.Message, e.Code) }

// status returns the HTTP status of the error: the first three digits of its code.
func (e *Error) status() int {
	for code := e.Code; ; code /= 10 {
		if code < 1000 {
			return code
		}
	}
}

// Confluent's error codes.
const (
	subjectNotFound         = 40401
	versionNotFound         = 40402
	schemaNotFound          = 40403
	subjectDeleted          = 40404
	subjectNotDeleted       = 40405
	versionDeleted          = 40406
	versionNotDeleted       = 40407
	noOwnConfig             = 40408
	noOwnMode               = 40409
	associationNotFound     = 40410
	incompatible            = 40901
	invalidSchema           = 42201
	invalidVersion          = 42202
	invalidLevel            = 42203
	invalidMode             = 42204
	notPermitted            = 42205
	isReferenced            = 42206
	invalidSubject          = 42208
	tooLarge                = 42209
	invalidRules            = 42210
	contextNotEmpty         = 42211
	storeFailed             = 50001
	storeTimedOut           = 50002
	notFound                = http.StatusNotFound
	unprocessable           = http.StatusUnprocessableEntity
	unsupportedMedia        = http.StatusUnsupportedMediaType
	badRequest              = http.StatusBadRequest
	maxMessage          int = 20_000 // the most bytes in a message
)

func fail(code int, format string, args ...any) *Error {
	text := fmt.Sprintf(format, args...)
	if len(text) > maxMessage {
		text = strings.ToValidUTF8(text[:maxMessage], "") + " ..."
	}
	return &Error{code, text}
}

func noSubject(subject string) *Error {
	return fail(subjectNotFound, "Subject '%s' not found.", subject)
}

func noVersion(version int) *Error {
	return fail(versionNotFound, "Version %s not found.", versionName(version))
}
