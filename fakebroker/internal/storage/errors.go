package storage

import (
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Error is a log's rejection of an operation. It has the error code for the response, and a message for the broker's
// log and, in some responses, for the client.
type Error struct {
	Code    errcode.Code
	Message string
	// Records lists the invalid records, for the produce response (KIP-467). The whole batch is rejected.
	Records []RecordError
	Err     error // the cause, if there is one: a disk error, a codec's error
}

// RecordError names one invalid record of a rejected batch.
type RecordError struct {
	BatchIndex int32  // position of the record in its batch
	Message    string // Apache Kafka's
	Reason     string // a clearer text, or empty
}

// Error implements error.
func (e *Error) Error() string {
	if e.Err != nil {
		return fmt.Sprintf("%s: %s: %v", e.Code.Name(), e.Message, e.Err)
	}
	return e.Code.Name() + ": " + e.Message
}

// Unwrap gives the code and the cause to errors.Is and errors.As.
func (e *Error) Unwrap() []error {
	if e.Err != nil {
		return []error{e.Code, e.Err}
	}
	return []error{e.Code}
}

// CodeOf returns the protocol's error code for an error of this package. It is errcode.None for nil, and
// KafkaStorageError for an error without a code, such as a disk error.
func CodeOf(err error) errcode.Code {
	if err == nil {
		return errcode.None
	}
	var e *Error
	if errors.As(err, &e) {
		return e.Code
	}
	var code errcode.Code
	if errors.As(err, &code) {
		return code
	}
	return errcode.KafkaStorageError
}

func refuse(code errcode.Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// badAppend rejects an append because of its batches.
func badAppend(code errcode.Code, p TopicPartition, cause error) error {
	return &Error{Code: code, Message: "append to " + p.String(), Err: cause}
}

// storageError is the error of an operation that the disk did not allow.
func storageError(message string, cause error) error {
	return &Error{Code: errcode.KafkaStorageError, Message: message, Err: cause}
}

// errClosed is the error of every operation after Close.
func errClosed(p TopicPartition) error {
	return refuse(errcode.KafkaStorageError, "the log of %s is closed", p)
}

// errDeleted is the error of every operation on a deleted log.
func errDeleted(p TopicPartition) error {
	return refuse(errcode.UnknownTopicOrPartition, "the log of %s has been deleted", p)
}
