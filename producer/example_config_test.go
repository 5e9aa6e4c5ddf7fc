package producer_test

import (
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

// The defaults are those of Apache Kafka 4.
func ExampleDefaultConfig() {
	c := producer.DefaultConfig()
	fmt.Println(c.Acks, c.Idempotence, c.Linger, c.BatchSize, c.DeliveryTimeout)
	// Output: all true 5ms 16384 2m0s
}

// A function of your own is an option too.
func ExampleOption() {
	cfg := producer.DefaultConfig()
	for _, opt := range []producer.Option{
		producer.Acks(producer.AcksLeader),
		producer.Compression(producer.Zstd),
		producer.CompressionLevel(6),
		producer.BatchSize(256 << 10),
		producer.MaxRequestSize(2 << 20),
		func(c *producer.Config) { c.DeliveryTimeout = time.Minute },
	} {
		opt(&cfg)
	}
	fmt.Println(cfg.Acks, cfg.Compression, cfg.BatchSize, cfg.DeliveryTimeout)
	// Output: 1 zstd 262144 1m0s
}

// LowLatency, HighThroughput and Durable set several things at once. Options after them can change these again.
func ExampleDurable() {
	for _, preset := range []producer.Option{producer.LowLatency(), producer.HighThroughput(), producer.Durable()} {
		cfg := producer.DefaultConfig()
		preset(&cfg)
		fmt.Println(cfg.Linger, cfg.BatchSize>>10, "KiB", cfg.Compression, cfg.DeliveryTimeout)
	}
	// Output:
	// 0s 16 KiB none 2m0s
	// 20ms 512 KiB lz4 2m0s
	// 5ms 16 KiB none 10m0s
}

// An option after ObjectStorage can change its sizes.
func ExampleObjectStorage() {
	cfg := producer.DefaultConfig()
	for _, opt := range []producer.Option{producer.ObjectStorage(), producer.BufferMemory(64 << 20)} {
		opt(&cfg)
	}
	fmt.Println("requests of", cfg.MaxRequestSize>>20, "MiB, and a buffer of", cfg.BufferMemory>>20, "MiB")
	// Output: requests of 16 MiB, and a buffer of 64 MiB
}

// Lint returns warnings about probable mistakes.
func ExampleConfig_Lint() {
	cfg := producer.DefaultConfig()
	producer.Acks(producer.AcksLeader)(&cfg)
	if err := cfg.Validate(); err != nil { // turns idempotence off
		log.Fatal(err)
	}
	for _, line := range cfg.Lint() {
		fmt.Println(line)
	}
	// Output:
	// retries may write records twice, because idempotence is off (acks=1)
	// without idempotence (acks=1), each partition has one batch in flight to keep its order, not 5: a distant broker takes records more slowly than with the defaults
}

// String uses Kafka's names.
func ExampleConfig_String() {
	cfg := producer.DefaultConfig()
	for line := range strings.Lines(cfg.String()) {
		if strings.HasPrefix(line, "acks") || strings.HasPrefix(line, "linger") {
			fmt.Print(line)
		}
	}
	// Output:
	// acks=all
	// linger.ms=5
}

// Validate reports all mistakes at once. New calls it.
func ExampleConfig_Validate() {
	cfg := producer.DefaultConfig()
	cfg.BatchSize, cfg.BufferMemory = -1, -1
	for line := range strings.Lines(cfg.Validate().Error()) {
		key, _, _ := strings.Cut(line, "=")
		fmt.Println(key)
	}
	// Output:
	// batch.size
	// buffer.memory
}
