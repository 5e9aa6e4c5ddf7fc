// Package security is how the clients of a broker say who they are: what each listener demands by its configs, logins, certificates and
// tokens. Package server asks it, and package authorizer then says what they may do.
//
//	listeners, listener.security.protocol.map, ...      endpoints.go     Endpoints
//	ssl.keystore.*, ssl.client.auth, ...                tls.go           what they mean; tls_files.go has Keys, which follow files and configs
//	sasl.enabled.mechanisms, *.sasl.jaas.config, ...    authenticator.go Authenticator: one for each listener
//	*.class                                             classes.go       which Java classes are understood
//
//	the client's first words    ──Begin──>  Login       login.go         what all mechanisms have in common
//	  PLAIN                                             login_plain.go
//	  SCRAM                                             login_scram.go   over package scram
//	  OAUTHBEARER                                       login_bearer.go bearer_config.go token.go jwk.go keyring.go
//	  GSSAPI                                            kerberos_config.go; its acceptor is in package kerberos
//	the client's certificate    ──Certified──> name     subject.go ssl_rules.go
//	this node, as a client of others ──Passage──> channel.Login       node_login.go
//	Kerberos principal          ──────────────> name    kerberos_rules.go
//
// The rules for names are Java's regular expressions: regex.go refuses those that Go reads in another way.
//
// Kerberos and HTTP are not for everybody, and bring large packages along. So this package has variables for them, NewAcceptor and
// FetchURL, which fakebroker/gssapi and fakebroker/oidc set when a program imports them.
//
// Logins are pure: now is an argument. What reads files and addresses is keyring.go and tls_files.go.
package security
