// Package sasl has the mechanisms for authentication at a Kafka cluster. Give one of them to client.SASL:
//
//	cl, err := client.New(
//		client.Seeds("broker.example.com:9093"),
//		client.TLS(nil),
//		client.SASL(sasl.SCRAM512(sasl.User("billing", os.Getenv("KAFKA_PASSWORD")))),
//	)
//
// The mechanisms are [Plain], [SCRAM256], [SCRAM512] and [Bearer], or a [Mechanism] of your own. The cluster decides
// which one you need. If you choose another one, the error names those that the cluster offers. The page
// client/docs/hosted.md has the settings for hosted services. Package oidc gets tokens from an identity provider, and
// package gssapi has Kerberos.
//
// # Passwords and tokens that change
//
// SCRAM512 and the others take a function that returns the [Credentials]. The client calls it at every
// login: when it connects, and again when a broker ends a session. So a new password or token needs no restart. [User]
// is the function for a password that does not change, [TokenFile] for a [Token] in a file. The client retries after an
// error of such a function, unless it is a [*FinalError].
//
// If a broker refuses the first login of a client, calls fail at once with client.ErrAuth. After one login has worked,
// the client logs a refusal as a warning and retries within the time limit of each call. So the new password may arrive
// a little late.
//
// Passwords and tokens are of type [Secret], which does not show in logs and errors.
package sasl
