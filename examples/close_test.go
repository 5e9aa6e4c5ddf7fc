package examples

import (
	"context"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

type closer interface{ Close() error }

// closable makes one of everything that has a Close. busy starts it; without it there has been no connection.
var closable = map[string]func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer{
	"client.Client": func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer {
		if busy {
			require.NoError(t, cl.Health(ctx).Err)
		}
		return cl
	},
	"producer.Producer": func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer {
		p, err := producer.New(cl, producer.Linger(time.Second))
		require.NoError(t, err)
		if busy {
			for range 100 {
				require.NoError(t, p.Submit(ctx, producer.Record{Topic: "orders", Value: []byte("book")}, nil))
			}
		}
		return p
	},
	"consumer.Consumer": func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer {
		c, err := consumer.New(cl, consumer.Group("readers"), consumer.Topics("seeded"))
		require.NoError(t, err)
		if busy {
			rs, err := c.Poll(ctx, 1)
			require.NoError(t, err)
			require.Len(t, rs, 1)
		}
		return c
	},
	"groupmember.Member": func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer {
		m, err := groupmember.Start(cl, groupmember.Group("members"), groupmember.Topics("seeded"))
		require.NoError(t, err)
		if busy {
			require.NoError(t, m.Await(ctx))
		}
		return m
	},
	"groupmember.ShareMember": func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer {
		opts := []groupmember.Option{groupmember.Group("workers"), groupmember.Topics("seeded")}
		if busy {
			m, err := groupmember.JoinShare(ctx, cl, opts...)
			require.NoError(t, err)
			return m
		}
		m, err := groupmember.StartShare(cl, opts...)
		require.NoError(t, err)
		return m
	},
	"groupmember.StreamsMember": func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer {
		app := groupmember.Streams{Topology: []groupmember.Subtopology{{ID: "0", Sources: []string{"seeded"}}}}
		m, err := groupmember.JoinStreams(ctx, cl, app, groupmember.Group("counters"))
		require.NoError(t, err)
		return m
	},
	"txn.Session": func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer {
		s, err := txn.New(ctx, cl, "billing-1")
		require.NoError(t, err)
		if busy {
			tx, err := s.Begin(ctx)
			require.NoError(t, err)
			require.NoError(t, tx.Submit(ctx, producer.Record{Topic: "orders", Value: []byte("open")}, nil))
		}
		return s
	},
	"txn.Writer": func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer {
		w, err := txn.NewWriter(cl, "checkout")
		require.NoError(t, err)
		if busy {
			require.NoError(t, w.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")}))
		}
		return w
	},
	"admin.Admin": func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer {
		adm := admin.New(cl)
		if busy {
			_, err := adm.DescribeCluster(ctx)
			require.NoError(t, err)
		}
		return adm
	},
	"fakebroker.Cluster": func(t *testing.T, ctx context.Context, k *fakebroker.Cluster, cl *client.Client, busy bool) closer {
		return k
	},
}

// Close works whatever has happened before: every context has ended, it runs twice and from two goroutines, nothing was ever
// connected, the client was closed first. It leaves no goroutine, which the bubble checks, and no accepted record.
func TestCloseAlwaysWorks(t *testing.T) {
	for name, open := range closable {
		for _, busy := range []bool{false, true} {
			for _, clientFirst := range []bool{false, true} {
				t.Run(name+map[bool]string{true: " busy"}[busy]+map[bool]string{true: " after its client"}[clientFirst], func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						k := fakebroker.Start(t, fakebroker.Topic("orders", 2), fakebroker.Topic("seeded", 1))
						seed(t, k)
						ctx, cancel := context.WithCancelCause(t.Context())
						cl, err := client.New(client.Cluster(k))
						require.NoError(t, err)
						it := open(t, ctx, k, cl, busy)
						cancel(errors.New("SIGTERM"))

						began := time.Now()
						if clientFirst {
							require.NoError(t, cl.Close())
						}
						var both sync.WaitGroup
						for range 2 {
							both.Go(func() {
								if err := it.Close(); err != nil {
									t.Errorf("Close: %v", err)
								}
							})
						}
						both.Wait()
						require.NoError(t, it.Close(), "once more")
						require.NoError(t, cl.Close())
						require.Less(t, time.Since(began), 30*time.Second)
						if name == "producer.Producer" && busy {
							require.Equal(t, 100, stored(t, k, "orders"))
						}
					})
				})
			}
		}
	}
}

// Everything with a Close is in the table above.
func TestEverythingWithACloseIsTested(t *testing.T) {
	for _, pkg := range []string{"client", "producer", "consumer", "groupmember", "txn", "admin", "fakebroker"} {
		files, err := filepath.Glob("../" + pkg + "/*.go")
		require.NoError(t, err)
		for _, f := range files {
			if strings.HasSuffix(f, "_test.go") {
				continue
			}
			parsed, err := parser.ParseFile(token.NewFileSet(), f, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			for _, d := range parsed.Decls {
				f, ok := d.(*ast.FuncDecl)
				if !ok || f.Recv == nil || f.Name.Name != "Close" {
					continue
				}
				of, ok := f.Recv.List[0].Type.(*ast.StarExpr)
				if !ok {
					continue
				}
				if id, ok := of.X.(*ast.Ident); ok && id.IsExported() {
					require.Contains(t, closable, pkg+"."+id.Name)
				}
			}
		}
	}
}

func seed(t *testing.T, k *fakebroker.Cluster) {
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	defer p.Close()
	for range 10 {
		_, err = p.Send(t.Context(), producer.Record{Topic: "seeded", Value: []byte("book")})
		require.NoError(t, err)
	}
}

// stored is how many records the broker has in a topic.
func stored(t *testing.T, k *fakebroker.Cluster, topic string) (n int) {
	for p := range int32(2) {
		rs, err := k.Records(topic, p, 0)
		require.NoError(t, err)
		n += len(rs)
	}
	return n
}
