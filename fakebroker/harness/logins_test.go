package harness_test

import (
	"context"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var tokenDay = flag.Duration("token-day", 72*time.Second,
	"how long TestAPipelineWhileTheTokenEndpointFails lasts, in virtual time")

// sessionRecords returns how many records go through a pipeline with short logins. OTTLA_EFFORT sets it.
func sessionRecords(t *testing.T) int { return wiretest.Amount(t, 2000) }

// Logins last for a second. A producer, a group and transactions go on over all of them.
func TestAPipelineOverManyLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logins atomic.Int64
		login := sasl.Plain(func(context.Context) (sasl.Credentials, error) {
			logins.Add(1)
			return sasl.Credentials{Username: "alice", Password: "secret"}, nil
		})
		span := time.Duration(sessionRecords(t)) * 2 * time.Millisecond
		pipeWithShortLogins(t, login, span, fakebroker.User("alice", "secret"))
		require.Greater(t, logins.Load(), 3*int64(span.Seconds()), "each connection logs in again and again")
		t.Logf("%d records in %s, %d logins", sessionRecords(t), span, logins.Load())
	})
}

// The token endpoint is down for one minute in ten, and tokens last for seven minutes. A short day has short minutes.
func TestAPipelineWhileTheTokenEndpointFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		minute, outage := min(time.Minute, *tokenDay/12), time.Time{}
		refresh := sasl.DefaultRefresh()
		refresh.MinPeriod, refresh.Buffer = minute, 5*minute // the defaults, in these minutes
		var issued, refused atomic.Int64                     // a Bearer calls its source from one goroutine at a time
		login := sasl.Bearer(func(context.Context) (sasl.Token, error) {
			if issued.Load() > 0 && time.Since(outage) >= 10*minute { // at the worst moment: when a token is wanted
				outage = time.Now()
			}
			if time.Since(outage) < minute {
				refused.Add(1)
				return sasl.Token{}, errEndpointDown
			}
			issued.Add(1)
			return unsignedToken(7 * minute), nil
		}, refresh)
		pipeWithShortLogins(t, login, *tokenDay, tokenListener...)
		require.Positive(t, refused.Load(), "no refresh has met the outage")
		t.Logf("%d records in %s, %d tokens, %d times the endpoint was down",
			sessionRecords(t), *tokenDay, issued.Load(), refused.Load())
	})
}

var errEndpointDown = errors.New("token endpoint: 503 Service Unavailable")

// tokenListener accepts unsignedToken.
var tokenListener = []fakebroker.Option{
	fakebroker.AddListener(fakebroker.Listener{Name: "TOKENS"}),
	fakebroker.Properties(map[string]string{
		"listener.name.tokens.sasl.enabled.mechanisms":      "OAUTHBEARER",
		"listener.name.tokens.oauthbearer.sasl.jaas.config": `org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";`,
	}),
}

func unsignedToken(life time.Duration) sasl.Token {
	part := base64.RawURLEncoding.EncodeToString
	claims := fmt.Appendf(nil, `{"sub":"alice","iat":%d,"exp":%d}`, time.Now().Unix(), time.Now().Add(life).Unix())
	return sasl.Token{Value: sasl.Secret(part([]byte(`{"alg":"none"}`)) + "." + part(claims) + ".")}
}

// pipeWithShortLogins sends records over a span of time through a pipeline on three brokers, whose logins last for a second. No record
// may be lost or doubled, and no request may fail.
func pipeWithShortLogins(t *testing.T, login sasl.Mechanism, span time.Duration, opts ...fakebroker.Option) {
	k := fakebroker.Start(t, append([]fakebroker.Option{fakebroker.Brokers(3), fakebroker.Topic("in", 3), fakebroker.Topic("out", 3),
		fakebroker.Config("connections.max.reauth.ms", "1000")}, opts...)...)
	cl, err := client.New(client.Cluster(k), client.SASL(login), client.Logger(nil))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), span+time.Minute)
	defer cancel()
	total, written := sessionRecords(t), make(chan error, 1)
	go func() { // ends with the records
		var err error
		for i := 0; i < total && err == nil; i++ {
			if i%100 == 0 {
				time.Sleep(span / time.Duration(total) * 100)
			}
			err = p.Submit(ctx, producer.Record{Topic: "in", Value: fmt.Append(nil, i)}.To(int32(i%3)), nil)
		}
		written <- errors.Join(err, p.Close()) // Close has the errors of all records
	}()
	s, err := txn.New(ctx, cl, "copy")
	require.NoError(t, err)
	c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("in"), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	handled, done := 0, 0
	err = s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		handled++
		return tx.Submit(ctx, r.Forward("out"), nil)
	}, txn.OnCommit(func(records int) {
		if done += records; done >= total {
			cancel()
		}
	}))
	require.ErrorIs(t, err, context.Canceled)
	require.NoError(t, <-written)
	require.Equal(t, total, handled, "a transaction was aborted")
	m := cl.Metrics()
	require.Zero(t, m.RequestErrors+m.DialErrors+m.SendErrors, "%+v", m)
	require.NoError(t, c.Close())
	require.NoError(t, s.Close())
	harness.CheckExactlyOnce(t, k, "in", "out", harness.Group("g"), harness.AnyOrder(), harness.Client(client.SASL(login)))
}

// TestADayWithoutTokensForHours: tokens last for an hour, and from 6 to 10 o'clock the identity provider gives none. What has a token goes on
// until that ends; then the producer says why it cannot go on, and it does so again when there are tokens.
func TestADayWithoutTokensForHours(t *testing.T) {
	wiretest.LongTest(t)
	synctest.Test(t, func(t *testing.T) {
		opts := []fakebroker.Option{days.IdleCheaply, fakebroker.Topic("orders", 1)}
		k := fakebroker.Start(t, append(opts, tokenListener...)...)
		tokenHour := time.Duration(wiretest.Amount(t, 6)) * time.Minute // OTTLA_EFFORT=60 gives whole hours
		midnight := time.Now()
		hour := func() float64 { return float64(time.Since(midnight)) / float64(tokenHour) }
		cl, err := client.New(client.Cluster(k), client.Logger(nil), client.SASL(sasl.Bearer(func(context.Context) (sasl.Token, error) {
			if h := hour(); h >= 6 && h < 10 {
				return sasl.Token{}, errEndpointDown
			}
			return unsignedToken(tokenHour), nil
		})))
		require.NoError(t, err)
		p, err := producer.New(cl, producer.DeliveryTimeout(31*time.Second))
		require.NoError(t, err)
		sent := 0
		for hour() < 24 {
			began := hour()
			_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: fmt.Append(nil, sent)})
			switch {
			case err == nil:
				sent++
				require.False(t, began > 7 && began < 9.9, "written at %.2f o'clock without a token", began)
			case began < 6 || began > 10.2:
				require.NoError(t, err, "at %.2f o'clock", began)
			default:
				require.ErrorContains(t, err, errEndpointDown.Error(), "at %.2f o'clock", began)
			}
			time.Sleep(tokenHour / 4)
		}
		require.Greater(t, sent, 75)
		require.NoError(t, p.Close())
		require.NoError(t, cl.Close())
		records, err := k.TopicRecords(t.Context(), "orders", sent)
		require.NoError(t, err)
		for i, r := range records {
			require.Equal(t, fmt.Sprint(i), string(r.Value))
		}
		require.NoError(t, k.Close())
	})
}
