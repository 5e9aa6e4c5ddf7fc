// Command msk lists the topics of a cluster of Amazon MSK with IAM authentication. It signs the tokens itself:
//
//	KAFKA_SEEDS=b-1.example.kafka.eu-central-1.amazonaws.com:9098 AWS_REGION=eu-central-1 \
//	AWS_ACCESS_KEY_ID=... AWS_SECRET_ACCESS_KEY=... AWS_SESSION_TOKEN=... go run ./examples/msk
package main

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log"
	"net/url"
	"os"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
)

func main() {
	cl, err := client.New(client.Seeds(os.Getenv("KAFKA_SEEDS")), client.TLS(nil), client.SASL(sasl.Bearer(token)))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	topics, err := admin.New(cl).ListTopics(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, t := range topics {
		fmt.Println(t.Name)
	}
}

// token is the source of tokens. The client calls it when the last one is nearly over, so credentials may change. A program with
// the AWS SDK takes them from there instead of the environment.
func token(context.Context) (sasl.Token, error) {
	k := keys{os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY"), os.Getenv("AWS_SESSION_TOKEN")}
	region := os.Getenv("AWS_REGION")
	if k.id == "" || k.secret == "" || region == "" {
		return sasl.Token{}, &sasl.FinalError{Err: errors.New("set AWS_REGION, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")}
	}
	const life = 15 * time.Minute
	now := time.Now().UTC()
	address := k.presign("kafka."+region+".amazonaws.com", "/", "kafka-cluster", region, url.Values{"Action": {"kafka-cluster:Connect"}},
		life, now, fmt.Sprintf("%x", sha256.Sum256(nil)))
	value := base64.RawURLEncoding.EncodeToString([]byte(address + "&User-Agent=ottla"))
	return sasl.Token{Value: sasl.Secret(value), Expires: now.Add(life)}, nil
}

// keys are credentials of AWS. Those of a role have a session, too.
type keys struct{ id, secret, session string }

// presign returns the address of a GET request that is signed for some time (AWS Signature Version 4).
func (k keys) presign(host, path, service, region string, query url.Values, life time.Duration, now time.Time, payload string) string {
	day, second := now.Format("20060102"), now.Format("20060102T150405Z")
	scope := day + "/" + region + "/" + service + "/aws4_request"
	query.Set("X-Amz-Algorithm", "AWS4-HMAC-SHA256")
	query.Set("X-Amz-Credential", k.id+"/"+scope)
	query.Set("X-Amz-Date", second)
	query.Set("X-Amz-Expires", fmt.Sprint(int(life.Seconds())))
	query.Set("X-Amz-SignedHeaders", "host")
	if k.session != "" {
		query.Set("X-Amz-Security-Token", k.session)
	}
	request := "GET\n" + path + "\n" + query.Encode() + "\nhost:" + host + "\n\nhost\n" + payload
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", second, scope, sha256.Sum256([]byte(request)))
	key := []byte("AWS4" + k.secret)
	for _, part := range []string{day, region, service, "aws4_request", text} {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	return fmt.Sprintf("https://%s%s?%s&X-Amz-Signature=%x", host, path, query.Encode(), key)
}
