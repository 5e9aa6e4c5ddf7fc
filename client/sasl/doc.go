// Package sasl has the ways to log in to a Kafka cluster. Give one of them to client.SASL:
//
//	cl, err := client.New(
//		client.Seeds("broker.example.com:9093"),
//		client.TLS(nil),
//		client.SASL(sasl.SCRAM512(sasl.User("billing", os.Getenv("KAFKA_PASSWORD")))),
//	)
//
// The cluster decides which one you need:
//
//	Aiven, Redpanda                 SCRAM256 or SCRAM512
//	Amazon MSK, user and password   SCRAM512
//	Amazon MSK, IAM                 Bearer, with tokens that the program signs: examples/msk
//	Azure Event Hubs                Plain, with the user "$ConnectionString" and the connection string as the password
//	Confluent Cloud                 Plain, with an API key as the user and its secret as the password; or Bearer
//	Strimzi                         SCRAM512; or Bearer
//	an identity provider (OAuth 2)  Bearer, with tokens of package oidc
//	Kerberos                        package gssapi
//	a delegation token              SCRAM256 or SCRAM512, with DelegationToken
//
// If you choose another one, the error names those that the cluster offers.
//
// # Passwords and tokens that change
//
// SCRAM512 and the others take a function that returns the credentials. The client calls it at every login: when it connects,
// and again when a broker ends a session. So a new password or token needs no restart. User is the function for a password that
// does not change, TokenFile for a token in a file. An error of such a function is taken as temporary, unless it is a *FinalError.
//
// If a broker refuses the first login of a client, calls fail at once with client.ErrAuth. After one login has worked, the client
// logs a refusal as a warning and retries within the time limit of each call. So the new password may arrive a little late.
//
// Passwords and tokens are of type Secret, which does not show in logs and errors.
package sasl
