package client_test

import (
	"net/url"
	"os"
	"path"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Mistakes that other clients had; fakebroker/cve_test.go lists all of them.

// CVE-2023-25194, CVE-2025-27818 and CVE-2025-27819: whoever could write a client's properties could have it load a login module, which
// fetched code by JNDI or LDAP. Here properties choose from a list, and name nothing that is loaded.
func TestLoginModulesAreNoCode(t *testing.T) {
	for _, module := range []string{"com.sun.security.auth.module.JndiLoginModule", "com.sun.security.auth.module.LdapLoginModule"} {
		cfg := client.DefaultConfig()
		client.Properties(map[string]string{"bootstrap.servers": "b:9092", "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN",
			"sasl.jaas.config": module + ` required user.provider.url="ldap://127.0.0.1:1/x" username="a" password="b";`})(&cfg)
		require.ErrorContains(t, cfg.Validate(), "login module "+module+" is not supported")
		require.Nil(t, cfg.SASL)
	}
}

// CVE-2024-31141: a value like ${env:HOME} in a client's properties was replaced by a variable or a file of the machine.
func TestPropertiesFetchNothing(t *testing.T) {
	t.Setenv("CANARY", "from the environment")
	properties := map[string]string{"bootstrap.servers": "b:9092", "client.id": "${env:CANARY}"}
	cfg := client.DefaultConfig()
	client.Properties(properties)(&cfg)
	require.NoError(t, cfg.Validate())
	require.Equal(t, "${env:CANARY}", cfg.ClientID)

	properties["config.providers"] = "env"
	client.Properties(properties)(&cfg)
	require.ErrorContains(t, cfg.Validate(), "config.providers")
}

// CVE-2025-27817: the address of a token may be a file. Whoever could write the properties got to see any file, because the client sent it
// to the broker, or put it into an error.
func TestAFileThatIsNoTokenIsNotSent(t *testing.T) {
	file := filepath.Join(t.TempDir(), "passwd")
	require.NoError(t, os.WriteFile(file, []byte("root:canary:0:0:root:/root:/bin/sh\ndaemon:x:1:1::/:/bin/false\n"), 0o600))
	peer := wiretest.NewCluster(1, func(r *wiretest.Request) message.Response {
		if r.Key == wire.KeySaslHandshake {
			return &message.SaslHandshakeResponse{Mechanisms: []string{"OAUTHBEARER"}}
		}
		return nil
	})
	defer peer.Close()
	err := failure(t, "", client.Properties(map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
		"sasl.oauthbearer.token.endpoint.url": (&url.URL{Scheme: "file", Path: path.Join("/", filepath.ToSlash(file))}).String()}), client.Cluster(peer))
	require.NotContains(t, err.Error(), "canary")
	require.Empty(t, peer.Requests(wire.KeySaslAuthenticate))
}

// A broker, or somebody in between, may say that it knows only PLAIN. A client that was told to use SCRAM never sends its password then.
func TestNoOtherMechanismThanTheChosenOne(t *testing.T) {
	peer := wiretest.NewCluster(1, func(r *wiretest.Request) message.Response {
		if r.Key == wire.KeySaslHandshake {
			return &message.SaslHandshakeResponse{ErrorCode: int16(errcode.UnsupportedSaslMechanism), Mechanisms: []string{"PLAIN"}}
		}
		return nil
	})
	defer peer.Close()
	require.ErrorIs(t, failure(t, "", client.Cluster(peer), client.SASL(sasl.SCRAM512(sasl.User("alice", "canary")))), client.ErrAuth)
	for _, r := range peer.Requests(wire.KeySaslHandshake) {
		require.Equal(t, "SCRAM-SHA-512", r.Body.(*message.SaslHandshakeRequest).Mechanism)
	}
	require.Empty(t, peer.Requests(wire.KeySaslAuthenticate))
}
