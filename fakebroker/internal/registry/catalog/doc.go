// Package catalog is the state of a registry: schemas by subject, id and GUID, compatibility levels, modes and
// contexts.
//
// Only the records of the topic _schemas change the state, through Catalog.Apply. Keys and values are JSON, as
// Confluent's registry writes them. The last value of each key counts, because the topic is compacted:
//
//	key                                                        value
//	{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}   the schema with its id; a tombstone is a hard delete
//	{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}       up to which version the subject is soft deleted
//	{"keytype":"CLEAR_SUBJECT","subject":"s","magic":0}        hard deletes the soft deleted versions
//	{"keytype":"CONFIG","subject":"s","magic":0}               the configuration; without a subject the global one
//	{"keytype":"MODE","subject":"s","magic":0}                 the mode; without a subject the global one
//	{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}   a context that has been used
//	{"keytype":"NOOP","magic":0}                               none: only its offset matters
//
// One field is our own: maxId in the value of a context. It keeps the highest id when its schema is hard deleted, so
// that no id is used twice. Other registries ignore it.
package catalog
