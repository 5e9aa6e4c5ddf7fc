// Package manage implements the commands that administer a cluster: acls, brokers, client-metrics, features, log-dirs,
// producers, quorum, quotas, tokens, txns and users.
package manage
