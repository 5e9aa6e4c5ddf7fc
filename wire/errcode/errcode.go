// Package errcode has Kafka's error codes: their numbers, names and meanings, and whether a retry can help.
//
// A Code is an error, so you can write errors.Is(err, errcode.TopicAlreadyExists). Code 0, None, means no error. Use Code.Err to
// turn the field of a response into an error: it returns nil for None.
package errcode

import "strconv"

// Code is an error code of Kafka's protocol.
type Code int16

// FromCode returns the Code for the number in a response. A newer broker may send numbers that this module does not know. They
// stay as they are and behave like UnknownServerError.
func FromCode(n int16) Code { return Code(n) }

func (c Code) entry() *entry {
	if c < UnknownServerError || int(c)+1 >= len(entries) {
		return nil
	}
	return &entries[c+1]
}

// Known reports whether the code is in the table.
func (c Code) Known() bool { return c.entry() != nil }

// Name returns Kafka's name, such as "NOT_LEADER_OR_FOLLOWER", or "UNKNOWN_ERROR_CODE_N" for a number that is not in the table.
func (c Code) Name() string {
	if e := c.entry(); e != nil {
		return e.name
	}
	return "UNKNOWN_ERROR_CODE_" + strconv.Itoa(int(c))
}

// Text says what the code means.
func (c Code) Text() string {
	if e := c.entry(); e != nil {
		return e.text
	}
	return "an error code that this version of the module does not know"
}

// String returns name and number: "NOT_LEADER_OR_FOLLOWER (6)".
func (c Code) String() string { return c.Name() + " (" + strconv.Itoa(int(c)) + ")" }

// Error returns String and Text.
func (c Code) Error() string { return c.String() + ": " + c.Text() }

// Err returns nil for None and c otherwise.
func (c Code) Err() error {
	if c == None {
		return nil
	}
	return c
}

// Retriable reports whether Kafka's clients retry by themselves: the cause is temporary, or new metadata or a new coordinator
// helps.
func (c Code) Retriable() bool {
	e := c.entry()
	return e != nil && e.remedy != final
}

// InvalidMetadata reports whether the code means that the client's metadata is stale. The client should refresh it and
// then retry. All such codes are Retriable, too.
func (c Code) InvalidMetadata() bool {
	e := c.entry()
	return e != nil && e.remedy == refresh
}
