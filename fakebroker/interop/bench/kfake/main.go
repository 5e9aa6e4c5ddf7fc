// Command kfake runs franz-go's in-memory broker for the benchmark. It is a program of its own, so that its start does
// not pay for the packages of other clients.
package main

import (
	"crypto/tls"
	"flag"
	"log"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kfake"
)

func main() {
	port := flag.Int("port", 0, "the TCP port on 127.0.0.1")
	certificates := flag.String("tls", "", "a `directory` with tls.crt and tls.key")
	discard := flag.Bool("discard", false, "acknowledge records and store nothing")
	flag.Parse()
	opts := []kfake.Opt{kfake.NumBrokers(1), kfake.Ports(*port), kfake.AllowAutoTopicCreation()}
	if *discard {
		opts = append(opts, kfake.BlackholeProduce())
	}
	if dir := *certificates; dir != "" {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
		if err != nil {
			log.Fatal(err)
		}
		opts = append(opts, kfake.TLS(&tls.Config{Certificates: []tls.Certificate{pair}}))
	}
	if _, err := kfake.NewCluster(opts...); err != nil {
		log.Fatal(err)
	}
	select {}
}
