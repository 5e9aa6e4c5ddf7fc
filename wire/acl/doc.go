// Package acl has the types of Kafka's access control lists (ACLs), for authorization.
//
//	acl.Allow("User:alice", acl.Topic("orders"), acl.Read)                  // one topic
//	acl.Allow("User:alice", acl.Topic("orders-").Prefixed(), acl.Write)     // all topics with this prefix
//	acl.Deny("User:*", acl.Group("*"), acl.Delete)                          // every user, every group
//
// An [ACL] is one rule. Brokers with an authorizer decide by these rules:
//
//   - A rule that denies wins against every rule that allows. Without a matching rule, access is denied.
//   - Read, Write, Delete and Alter include Describe. AlterConfigs includes DescribeConfigs. That holds for rules that allow, not
//     for rules that deny.
//
// The package holds values and their names only. Package admin lists and changes the ACLs of a cluster, and a test broker takes
// them as options.
package acl
