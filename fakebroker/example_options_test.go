package fakebroker_test

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// With a user, clients must log in. The listener TESTS needs neither a login nor TLS, for the test itself.
func ExampleUser() {
	certificate := &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, os.ErrNotExist }}
	k, err := fakebroker.New(fakebroker.User("alice", "wonder"), fakebroker.TLS(certificate),
		fakebroker.AddListener(fakebroker.Listener{}),
		fakebroker.AddListener(fakebroker.Listener{Name: "TESTS", Plain: true}))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	fmt.Println(k.ListenerAddr("SASL_SSL"), k.ListenerAddr("TESTS"))
	// Output: ottla-1:9092 ottla-1:9093
}

// Find the address of a second listener by its name.
func ExampleAddListener() {
	k, err := fakebroker.New(
		fakebroker.AddListener(fakebroker.Listener{}), // in memory
		fakebroker.AddListener(fakebroker.Listener{Name: "OUTSIDE", Addr: "127.0.0.1:0", Advertised: "kafka.test:9092"}))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	fmt.Println(k.Addrs(), k.ListenerAddr("OUTSIDE"))
	// Output: [ottla-1:9092] kafka.test:9092
}

// Set fixed ids, for tests that print them.
func ExampleNodeID() {
	k, err := fakebroker.New(fakebroker.NodeID(7), fakebroker.ClusterID("MkU3OEVBNTcwNTJENDM2Qg"))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	fmt.Println(k.Addrs())
	// Output: [ottla-7:9092]
}

// Print the warnings of the broker.
func ExampleLogger() {
	warnings := slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{Level: slog.LevelWarn}))
	k, err := fakebroker.New(fakebroker.Logger(warnings), fakebroker.Topic("orders", 1))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	fmt.Println("nothing to warn of")
	// Output: nothing to warn of
}

// Settings can be printed. They hide secrets.
func ExampleNewSettings() {
	fmt.Println(fakebroker.NewSettings(fakebroker.User("alice", "wonder"), fakebroker.Topic("orders", 6), fakebroker.Config("num.partitions", "3")))
	// Output: fakebroker: data in memory, 0 listeners, TLS false, 1 users, 1 topics, properties map[num.partitions:3]
}
