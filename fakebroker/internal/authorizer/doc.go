// Package authorizer evaluates ACLs as Apache Kafka's StandardAuthorizer does. A decision is a pure function of the
// ACLs in the metadata image and of two server properties:
//
//	super.users ──yes──► allowed
//	     │ no
//	ACLs not loaded yet ──► denied
//	     │
//	ACLs of the resource: literal, prefixed and *
//	     ├── none at all ──► allow.everyone.if.no.acl.found
//	     ├── a DENY matches principal, host and operation ──► denied
//	     ├── an ALLOW matches, also through an implied operation ──► allowed
//	     └── otherwise ──► denied
//
// An AuditLog records decisions. From it a test gets the denied actions and the smallest sufficient set of ACLs.
package authorizer
