package interop

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire/acl"
)

const tokenCommand = "org.apache.kafka.tools.DelegationTokenCommand"

// TestAFolderKeepsWhoMayComeIn: a data folder goes from Apache Kafka to ottla and back. Its SCRAM users and delegation tokens log in at both,
// its ACLs and quotas stay, and Apache Kafka's tools print the same about them.
func TestAFolderKeepsWhoMayComeIn(t *testing.T) {
	long(t)
	t.Parallel()
	dir, port := t.TempDir(), reserve(t, 3)
	data, conf := filepath.Join(dir, "data"), filepath.Join(dir, "server.properties")
	plain, secure := fmt.Sprint("127.0.0.1:", port), fmt.Sprint("127.0.0.1:", port+2)
	const module = "org.apache.kafka.common.security."
	settings := append(smallSettings(data, port),
		fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://127.0.0.1:%d,LOGIN://%s", plain, port+1, secure),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
		"listener.name.login.sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
		"listener.name.login.scram-sha-256.sasl.jaas.config="+module+"scram.ScramLoginModule required;",
		"listener.name.login.scram-sha-512.sasl.jaas.config="+module+"scram.ScramLoginModule required;",
		"delegation.token.secret.key=secret", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS;User:alice")
	require.NoError(t, os.WriteFile(conf, []byte(strings.Join(settings, "\n")+"\n"), 0o600))
	java(t, "", "kafka.tools.StorageTool", "format", "--standalone", "-t", "ottla-interop-comeinA", "-c", conf)
	login := filepath.Join(dir, "alice.properties")
	require.NoError(t, os.WriteFile(login, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config="+module+
		`scram.ScramLoginModule required username="alice" password="alice-pw";`+"\n"), 0o600))

	tools := startTools(t)
	as := func(who func() client.Option) *admin.Admin {
		return admin.New(newClient(t, secure, who(), client.Logger(nil)))
	}
	alice := func() client.Option { return client.SASL(sasl.SCRAM512(sasl.User("alice", "alice-pw"))) }
	var tokens []admin.Token
	look := func() (said string) { // what the tools say of everything
		for _, words := range []string{
			aclCommand + " --bootstrap-server " + plain + " --list",
			configCommand + " --bootstrap-server " + plain + " --describe --entity-type users",
			configCommand + " --bootstrap-server " + plain + " --describe --entity-type clients",
			tokenCommand + " --bootstrap-server " + secure + " --command-config " + login + " --describe --owner-principal User:alice",
		} {
			w := strings.Fields(words)
			r, err := tools.run(w[0], w[1:]...)
			require.NoError(t, err)
			require.Zero(t, r.code, "%s: %s%s", words, r.stdout, r.stderr)
			lines := strings.Split(r.stdout, "\n")
			for i := range lines { // lists have no order
				lines[i] = strings.Join(sortedWords(lines[i]), " ")
			}
			slices.Sort(lines)
			said += words + "\n" + strings.Join(lines, "\n") + "\n"
		}
		return said
	}
	before := ""
	for turn, who := range []string{"kafka", "ottla", "kafka"} {
		var p *process
		if who == "kafka" {
			var err error
			p, err = runKafka(conf, data, listeners{"PLAINTEXT": plain, "LOGIN": secure})
			require.NoError(t, err)
			t.Cleanup(func() { p.kill() })
		} else {
			p = startOttla(t, "--port", "9092", conf)
		}
		root := admin.New(newClient(t, plain))
		if turn == 0 {
			require.NoError(t, root.SetPassword(t.Context(), "alice", "alice-pw"))
			_, err := root.CreateACLs(t.Context(), acl.Allow("User:bob", acl.Topic("orders-").Prefixed(), acl.Read, acl.Write)...)
			require.NoError(t, err)
			_, err = root.AlterQuotas(t.Context(), admin.QuotaChange{Entity: admin.QuotaEntity{User: "bob", ClientID: "app"}, Set: map[string]float64{admin.ProducerByteRate: 1e6}},
				admin.QuotaChange{Entity: admin.QuotaEntity{ClientID: admin.DefaultQuota}, Set: map[string]float64{admin.ConsumerByteRate: 2e6}})
			require.NoError(t, err)
		} else {
			require.Equal(t, before, look(), "turn %d, %s", turn, who)
		}
		eventually(t, who+" lets alice in", func() bool { _, err := as(alice).ListTopics(t.Context()); return err == nil })
		for _, k := range tokens { // also those of the other broker
			_, err := as(func() client.Option { return client.SASL(sasl.SCRAM256(sasl.DelegationToken(k.ID, string(k.HMAC)))) }).ListTopics(t.Context())
			require.NoError(t, err, "turn %d, %s: a token of %s", turn, who, k.Owner)
		}
		made, err := as(alice).CreateToken(t.Context(), admin.NewToken{Renewers: []string{"User:bob"}})
		require.NoError(t, err)
		_, err = base64.StdEncoding.DecodeString(string(made.HMAC))
		require.NoError(t, err)
		tokens = append(tokens, made)
		eventually(t, who+" knows the token", func() bool {
			all, err := as(alice).DescribeTokens(t.Context())
			return err == nil && len(all) == len(tokens)
		})
		before = look()
		require.Equal(t, turn+1, strings.Count(before, "[User:bob]"), before)
		require.NoError(t, ended(p))
	}
}
