package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// secured returns the server properties of a cluster whose nodes connect to each other at CONTROLLER and INSIDE.
func secured(protocol string, more map[string]string) map[string]string {
	all := map[string]string{
		"listener.security.protocol.map": fmt.Sprintf("PLAINTEXT:PLAINTEXT,CONTROLLER:%s,INSIDE:%[1]s", protocol),
		"inter.broker.listener.name":     "INSIDE",
		"authorizer.class.name":          "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                    "User:node;User:CN=node",
		"allow.everyone.if.no.acl.found": "true",
		"broker.session.timeout.ms":      "9000",
	}
	maps.Copy(all, more)
	return all
}

func login(mechanism, module string) map[string]string {
	all := map[string]string{
		"sasl.mechanism.controller.protocol":   mechanism,
		"sasl.mechanism.inter.broker.protocol": mechanism,
		"sasl.enabled.mechanisms":              mechanism,
	}
	for _, l := range []string{"controller", "inside"} {
		all["listener.name."+l+"."+strings.ToLower(mechanism)+".sasl.jaas.config"] = "org.apache.kafka.common.security." + module +
			` required username="node" password="node-pw" user_node="node-pw" user_alice="alice-pw";`
	}
	return all
}

// certificates are those of one node: a key store and a trust store in PEM.
func certificates(t testing.TB, name string) map[string]string {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature, DNSNames: []string{"node-1", "node-2", "node-3"}}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	require.NoError(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	text := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return map[string]string{"ssl.keystore.type": "PEM", "ssl.truststore.type": "PEM", "ssl.client.auth": "required", "ssl.keystore.key": text("PRIVATE KEY", secret),
		"ssl.keystore.certificate.chain": text("CERTIFICATE", der), "ssl.truststore.certificates": text("CERTIFICATE", der)}
}

// The authorizer allows only the nodes' own principal to take part in the cluster.
func TestNodesShowEachOtherWhoTheyAre(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		short := login("PLAIN", "plain.PlainLoginModule")
		short["connections.max.reauth.ms"] = "1000"
		for name, properties := range map[string]map[string]string{
			"PLAIN":               secured("SASL_PLAINTEXT", login("PLAIN", "plain.PlainLoginModule")),
			"PLAIN for a second":  secured("SASL_PLAINTEXT", short),
			"SCRAM":               secured("SASL_PLAINTEXT", login("SCRAM-SHA-256", "scram.ScramLoginModule")),
			"client certificates": secured("SSL", certificates(t, "node")),
		} {
			c := startWith(t, properties, "broker,controller", "broker,controller", "controller")
			c.create(1, "before")
			time.Sleep(3 * time.Second)
			c.create(1, "after")
			require.Zero(t, c.active(), name)

			markers := &message.WriteTxnMarkersRequest{Markers: []message.WritableTxnMarker{{ProducerId: 1, Topics: []message.WritableTxnMarkerTopic{{Name: "none", PartitionIndexes: []int32{0}}}}}}
			checked := make(chan error)
			c.nodes[0].o.Brokers.Send(channel.Node{ID: 2, Addr: "node-2:9094"}, markers, time.Second, func(resp message.Response, err error) {
				if err == nil {
					err = errcode.Code(resp.(*message.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode)
				}
				checked <- err
			})
			require.ErrorIs(t, <-checked, errcode.UnknownTopicOrPartition, name)
			c.close()
		}
	})
}

// A client that requests a delegation token becomes its owner, even if another node is the active controller.
func TestAForwardedRequestKeepsItsPrincipal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		properties := secured("SASL_PLAINTEXT", login("PLAIN", "plain.PlainLoginModule"))
		properties["delegation.token.secret.key"] = "secret"
		c := startWith(t, properties, "broker,controller", "broker,controller", "controller")
		alice := channel.New(channel.Options{Dial: c.mesh.Dial, Login: channel.Login{Mechanism: "PLAIN", User: "alice", Password: "alice-pw"}})
		owner := make(chan string)
		alice.Send(channel.Node{ID: 2, Addr: "node-2:9094"}, message.NewCreateDelegationTokenRequest(), time.Second, func(resp message.Response, err error) {
			if err != nil {
				owner <- err.Error()
				return
			}
			token := resp.(*message.CreateDelegationTokenResponse)
			owner <- fmt.Sprint(errcode.Code(token.ErrorCode), " ", token.PrincipalType, ":", token.PrincipalName)
		})
		require.Equal(t, fmt.Sprint(errcode.None, " User:alice"), <-owner)
		require.NoError(t, alice.Close())
		c.close()
	})
}

// TestANodeThatCannotLogInSaysWhy starts a broker for a controller that does not let it in.
func TestANodeThatCannotLogInSaysWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		right := secured("SASL_PLAINTEXT", login("PLAIN", "plain.PlainLoginModule"))
		right["allow.everyone.if.no.acl.found"] = "false"
		c := startWith(t, right, "controller", "broker")
		jaas := "listener.name.controller.plain.sasl.jaas.config"
		for _, wrong := range []struct{ key, value, says string }{
			{jaas, strings.Replace(right[jaas], `password="node-pw"`, `password="canary"`, 1), "refuses the user node: \"Authentication failed: Invalid username or password\": see " + jaas},
			{jaas, strings.Replace(right[jaas], `username="node" password="node-pw"`, `username="alice" password="alice-pw"`, 1), "this node is User:alice there, which may not do CLUSTER_ACTION on the cluster: add it to super.users"},
			{"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INSIDE:SASL_PLAINTEXT", "this node speaks PLAINTEXT there (listener.security.protocol.map), and its listener may want something else"},
			{"sasl.mechanism.controller.protocol", "SCRAM-SHA-512", "sasl.mechanism.controller.protocol is SCRAM-SHA-512, and its listener has PLAIN"},
			{"sasl.mechanism.controller.protocol", "GSSAPI", "sasl.mechanism.controller.protocol=GSSAPI: nodes log in at each other by PLAIN, SCRAM-SHA-256, SCRAM-SHA-512"},
			{jaas, `org.apache.kafka.common.security.plain.PlainLoginModule required user_node="node-pw";`, jaas + ` has no username="NAME" password="PASSWORD"`},
		} {
			c.more = maps.Clone(right)
			c.more["listener.name.controller.scram-sha-512.sasl.jaas.config"] = right[jaas]
			c.more[wrong.key] = wrong.value
			c.roles = []string{"controller", "broker", "broker"}
			c.disks = append(c.disks[:2], vfs.NewMem())
			ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second) // else it would try for a minute
			_, err := Open(ctx, c.options(2))
			cancel()
			require.ErrorContains(t, err, wrong.says)
			require.NotContains(t, err.Error(), "canary")
		}
		c.close()
	})
}

func TestAControllerThatOthersWouldRefuseDoesNotStart(t *testing.T) {
	c := &cluster{t: t, logger: slog.New(slog.DiscardHandler), roles: []string{"controller", "controller"}, more: secured("PLAINTEXT", nil), disks: []*vfs.MemFS{vfs.NewMem()}}
	_, err := Open(context.Background(), c.options(0))
	require.ErrorContains(t, err, "super.users=User:node;User:CN=node has no User:ANONYMOUS, which is who this node is at other controllers (PLAINTEXT there, by listener.security.protocol.map)")
}

// inside is a broker's listener for other brokers.
func (c *cluster) inside(layers *config.Layers, node int) server.Listener {
	p, err := security.InterBrokerListener(layers)
	require.NoError(c.t, err)
	l := c.listen(p.Listener, 9094, node)
	if l.SASL = p.Protocol.SASL(); p.Protocol.TLS() {
		l.Keys, err = security.NewKeys(layers, p.Listener, l.SASL, c.logger)
		require.NoError(c.t, err)
		l.TLS = l.Keys.TLS()
	}
	return l
}
