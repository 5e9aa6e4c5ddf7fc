package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// script returns a program that runs lines of sh, which may use only its built-in commands: the PATH may have only Go.
// Each run adds a line to the file with its name and ".runs".
func script(t *testing.T, lines string) string {
	if runtime.GOOS == "windows" {
		t.Skip("the token commands of the tests are scripts of sh, which Windows lacks")
	}
	name := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(name, []byte("#!/bin/sh\necho >> \"$0.runs\"\n"+lines+"\n"), 0o700))
	return name
}

func runsOf(script string) int {
	runs, _ := os.ReadFile(script + ".runs") // there is no file before the first run
	return len(runs)
}

func TestATokenCommandRunsAgainBeforeItsTokenExpires(t *testing.T) {
	program := script(t, `read -r token < "$0.next"; echo "$token"`)
	const login = " -X security.protocol=SASL_PLAINTEXT --token-command "
	inBubble(t, func(t *testing.T, v virtual) {
		renew := func() {
			token, err := sasl.UnsecuredToken(map[string]any{"sub": "ann"}, time.Minute)(context.Background())
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(program+".next", []byte(token.Value), 0o600))
		}
		renew()
		var reading sync.WaitGroup
		var read outcome
		reading.Go(func() { read = v.within(6*time.Minute, "", "consume orders -o start -n 1"+login+program) })
		for range 30 {
			time.Sleep(10 * time.Second)
			renew()
		}
		require.InDelta(t, 8, runsOf(program), 3)
		v.must("late", "produce orders"+login+program)
		reading.Wait()
		require.Equal(t, outcome{out: "late\n", took: read.took}, read)
	}, fakebroker.Topic("orders", 1), fakebroker.User("admin", "secret"),
		fakebroker.Config("sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER"), fakebroker.Config("connections.max.reauth.ms", "3600000"))
}

func TestATokenCommandThatFailsSaysWhyAndShowsNoToken(t *testing.T) {
	startBroker(t)
	const secret = "s3cr3t-t0ken"
	for lines, want := range map[string]string{
		"echo " + secret + "; echo log in first, " + secret + " >&2; exit 7": "has failed: exit status 7; it says: log in first, (hidden)",
		"echo your token is " + secret:                                       "has printed 27 bytes that are no token",
		"true":                                                               "has printed nothing",
		"while :; do echo " + secret + "; done":                              "has printed more than 65536 bytes",
		`echo '{"access_token":"` + secret + `","expires_on":1700000000}'`: "has printed a token that expired",
	} {
		errs := fails(t, cli.ExitConnect, "topics", "list", "--token-command", script(t, lines)+" --key "+secret)
		require.Contains(t, errs, want)
		require.NotContains(t, errs, secret)
	}
	require.Contains(t, fails(t, cli.ExitConnect, "topics", "list", "--token-command", filepath.Join(t.TempDir(), "none")),
		"cannot be started")
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "list", "--token-command", "a | b"), "without a shell")

	defer func(d time.Duration) { cli.TokenTimeout = d }(cli.TokenTimeout)
	cli.TokenTimeout = 100 * time.Millisecond
	require.Contains(t, fails(t, cli.ExitConnect, "topics", "list", "--token-command", script(t, "while :; do :; done")),
		"has not ended within 100ms")
}

func TestATokenCommandComesFromTheUserAndStaysWithItsCluster(t *testing.T) {
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	other := startBroker(t).Addrs()[0]
	own := startBroker(t, fakebroker.Topic("orders", 1), fakebroker.User("ann", "ya29.token")).Addrs()[0]
	program := script(t, "echo ya29.token")
	t.Chdir(filepath.Dir(program))
	line(t, "", "profiles set google -b %s --token-command ./token -X security.protocol=SASL_PLAINTEXT "+
		"-X sasl.mechanism=PLAIN -X sasl.username=ann", own)
	t.Chdir(t.TempDir())

	property := cli.TokenCommandKey + "=" + program
	file := fileWith(t, "bootstrap.servers="+own+"\n"+property)
	for args, want := range map[string]string{
		"topics list -F " + file:                    "properties never run a program",
		"topics list -X " + property:                "properties never run a program",
		"profiles set new --command-config " + file: "properties never run a program",
		"copy a b --to-command-config " + file:      "properties never run a program",
		"topics list --profile google -b " + other:  "--reuse-login",
		"profiles set google -b " + other:           "--reuse-login",
	} {
		require.Contains(t, fails(t, cli.ExitUsage, strings.Fields(args)...), want)
	}
	typed(t, "", "__complete", "zsh", fmt.Sprintf("ottla consume -b %s --token-command %s ", other, program))
	require.Zero(t, runsOf(program))

	require.Contains(t, printed(t, "topics list --profile google"), "orders")
	require.Equal(t, 1, runsOf(program), "all connections share a run")
	line(t, "", "topics list --profile google -X sasl.password=ya29.token")
	require.Equal(t, 1, runsOf(program), "the login of the line wins")
	require.NotContains(t, printed(t, "profiles describe google"), program)

	require.NoError(t, os.Chmod(filepath.Join(os.Getenv("OTTLA_CONFIG_DIR"), "profiles", "google.properties"), 0o666))
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "list", "--profile", "google"), "other users can change it")
}

func TestAFileForAWSShowsItsTokenCommand(t *testing.T) {
	const iam = "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\n" +
		"sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsProfileName=\"prod\";\n" +
		"sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler\n"
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	file := fileWith(t, iam+"bootstrap.servers=b-1.shop.kafka.eu-west-1.amazonaws.com.invalid:9098")
	require.Contains(t, fails(t, cli.ExitUsage, "profiles", "set", "msk", "--command-config", file),
		"--token-command 'aws_msk_get_auth_token --region eu-west-1 --aws-profile prod'")
	ofTarget := fails(t, cli.ExitUsage, "copy", "a", "b", "-b", startBroker(t, fakebroker.Topic("a", 1)).Addrs()[0], "--to-command-config", file)
	require.Contains(t, ofTarget, "add: --to-token-command 'aws_msk", "the source must not get the token")
	require.Contains(t, ofTarget, "and --to-property")

	token, err := sasl.UnsecuredToken(map[string]any{"sub": "ann"}, time.Hour)(t.Context())
	require.NoError(t, err)
	program := script(t, fmt.Sprintf(`echo "('%s', 1)"`, string(token.Value)))
	startBroker(t, fakebroker.Topic("orders", 1), fakebroker.User("admin", "secret"), fakebroker.Config("sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER"))
	require.Contains(t, printed(t, "topics list -F %s -X security.protocol=SASL_PLAINTEXT --token-command %s", fileWith(t, iam), program), "orders")
}
