package client_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A program that reads its configuration from elsewhere changes the fields itself.
func ExampleOption() {
	c, err := client.New(client.Seeds("broker:9092"), func(c *client.Config) {
		c.ClientID = "billing"
		c.RequestTimeout = 10 * time.Second
	})
	fmt.Println(err, c.Config().ClientID, c.Config().RequestTimeout)
	fmt.Println(c.Close())
	// Output:
	// <nil> billing 10s
	// <nil>
}

// Lint reports settings that are valid but probably mistakes.
func ExampleConfig_Lint() {
	cfg := client.DefaultConfig()
	for _, opt := range []client.Option{client.Seeds("a:9092", "b:9092"), client.MaxIdle(time.Hour), client.SASL(sasl.Plain(sasl.User("alice", "wonder")))} {
		opt(&cfg)
	}
	for _, line := range cfg.Lint() {
		fmt.Println(line)
	}
	// Output:
	// security.protocol=SASL_PLAINTEXT with sasl.mechanism=PLAIN sends the password unencrypted; use SASL_SSL outside of a trusted network
	// connections.max.idle.ms is 1h0m0s, but brokers close idle connections after 10 minutes by default
}

// The configuration is printed with Kafka's property names, and without its secrets.
func ExampleConfig_String() {
	cfg := client.DefaultConfig()
	client.Seeds("a:9092", "b:9092")(&cfg)
	for line := range strings.Lines(cfg.String()) {
		if strings.HasPrefix(line, "bootstrap.servers") || strings.HasPrefix(line, "retry") {
			fmt.Print(line)
		}
	}
	// Output:
	// bootstrap.servers=a:9092,b:9092
	// retry.backoff.ms=100
	// retry.backoff.max.ms=1000
}

// The ssl.* keys become a *tls.Config.
func ExampleSSLConfig() {
	ssl := client.SSLConfig{Protocols: []string{"TLSv1.3"}}
	conf, err := ssl.Build()
	fmt.Println(conf.MinVersion == conf.MaxVersion, err)
	ssl = client.SSLConfig{TruststoreType: "BKS", TruststoreCertificates: "-----BEGIN CERTIFICATE-----"}
	_, err = ssl.Build()
	fmt.Println(err)
	// Output:
	// true <nil>
	// block 1 (CERTIFICATE) has no END line: the text is cut off. In a properties file, every line of a value but the last must end with \
}

// A custom dial function can use a proxy or a tunnel, or set socket options. This one counts connections.
func ExampleDialer() {
	peer := wiretest.New(nil)
	defer peer.Close()
	dialled := 0
	c, _ := client.New(client.Seeds("broker-1:9092"), client.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		dialled++
		return peer.DialContext(ctx, network, addr)
	}))
	ctx := context.Background()
	c.AwaitTopics(ctx)
	c.Shutdown(ctx)
	fmt.Println(dialled)
	// Output: 1
}
