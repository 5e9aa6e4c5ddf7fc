// Command orders shows that an order is in the database and in Kafka, or in neither, whatever happens to the service that takes it:
//
//	go run -C examples/orders .                       10,000 orders over HTTP, while the service is killed again and again
//	go run -C examples/orders . -n 100000             more of them
//	go run -C examples/orders . ADDR KAFKA DATABASE   only the service; DATABASE is a postgres:// URL or a file of SQLite
//
// The service is in service.go. This file starts a broker, calls the service, kills it (kill -9), and compares at the end.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
)

const clients = 16

func main() {
	n := flag.Int64("n", 10_000, "how many orders")
	every := flag.Duration("kill", time.Second, "how long the service lives")
	lease := flag.Duration("lease", 10*time.Second, "for the service alone: how soon others send the orders of a dead one")
	flag.Parse()
	var err error
	if flag.NArg() == 3 {
		err = service(flag.Arg(0), flag.Arg(1), flag.Arg(2), *lease)
	} else {
		err = run(*n, *every)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func run(n int64, every time.Duration) error {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "orders-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	broker, err := fakebroker.New(fakebroker.Listen("127.0.0.1:0"), fakebroker.Topic("orders", 3))
	if err != nil {
		return err
	}
	defer broker.Close()
	addr, err := freeAddr()
	if err != nil {
		return err
	}
	file := filepath.Join(dir, "orders.db")
	start := func() (*exec.Cmd, error) {
		cmd := exec.Command(os.Args[0], "-lease", "1s", addr, broker.Addrs()[0], file)
		cmd.Stderr = os.Stderr
		return cmd, cmd.Start()
	}

	var next atomic.Int64
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for id := next.Add(1); id <= n; id = next.Add(1) {
				put(fmt.Sprintf("http://%s/orders/%d", addr, id))
			}
		})
	}
	done := make(chan struct{})
	go func() { // ends with the orders
		all.Wait()
		close(done)
	}()
	kills := 0
	for {
		cmd, err := start()
		if err != nil {
			return err
		}
		select {
		case <-time.After(every):
			cmd.Process.Kill()
			cmd.Wait()
			kills++
		case <-done:
			defer cmd.Wait()
			defer func() {
				if cmd.Process.Signal(syscall.SIGTERM) != nil { // Windows cannot send it
					cmd.Process.Kill()
				}
			}()
			fmt.Printf("killed the service %d times\n", kills)
			return compare(ctx, broker, file)
		}
	}
}

// put repeats an order until it is taken.
func put(url string) {
	for {
		req, _ := http.NewRequest(http.MethodPut, url, strings.NewReader("book"))
		resp, err := http.DefaultClient.Do(req)
		if err == nil {
			resp.Body.Close()
			if resp.StatusCode < 300 {
				return
			}
		}
		time.Sleep(10 * time.Millisecond) // the service is down
	}
}

func freeAddr() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer l.Close()
	return l.Addr().String(), nil
}
