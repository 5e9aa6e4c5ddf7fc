// Command wordcount counts the words of the topic lines, exactly once. It writes each new count to the topic counts, and
// goes on from there after a restart, a crash or a rebalance. Run as many as you like, each with its own -id.
//
//	ottla dev --topic lines:3 --topic counts:3
//	echo to be or not to be | ottla produce lines
//	ottla consume counts -o start -f '%k %s\n'
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream"
)

func main() {
	id := flag.String("id", "wordcount-1", "the static member's id: another one for each worker, the same after a restart")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"), client.CloseTimeout(4*time.Second)) // it applies to each Close
	if err != nil {
		log.Fatal(err)
	}

	err = run(ctx, cl, *id)
	if err == context.Cause(ctx) { // only a signal; errors.Is would also hide a last commit that has failed
		err = nil
	}
	if err := errors.Join(err, cl.Close()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, cl *client.Client, id string) error {
	// The id is optional. With it, a worker that restarts gets its tasks back, and the others wait 45 s for that.
	app := stream.New("wordcount", stream.Group(groupmember.InstanceID(id)))
	words := stream.Map(stream.From[string, string](app, "lines"), split)
	counts := stream.KeyBy(words, "words", func(word string) string { return word }).Count("counts")
	stream.Map(counts.Changes(), asText).To("counts")
	return app.Run(ctx, cl)
}

func split(line stream.Record[string, string], emit func(string)) error {
	for word := range strings.FieldsSeq(line.Value) {
		emit(word)
	}
	return nil
}

// asText makes a count readable. An int64 would be written as 8 bytes, as in Java.
func asText(count stream.Record[string, int64], emit func(string)) error {
	emit(strconv.FormatInt(count.Value, 10))
	return nil
}
