package kafkacli

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
	"github.com/ottla-kafka/ottla/wire/message"
)

// scramPassword is the value of SCRAM-SHA-256 or SCRAM-SHA-512 in --add-config.
type scramPassword struct {
	mechanism  admin.ScramMechanism
	password   string
	iterations int
}

func mechanismOf(key string) admin.ScramMechanism {
	for _, m := range []admin.ScramMechanism{admin.ScramSHA256, admin.ScramSHA512} {
		if m.String() == key {
			return m
		}
	}
	return 0
}

func (p scramPassword) credential(user string) (message.ScramCredentialUpsertion, error) {
	up := message.ScramCredentialUpsertion{Name: user, Mechanism: int8(p.mechanism), Iterations: int32(p.iterations), Salt: []byte(rand.Text())}
	var err error
	if p.mechanism == admin.ScramSHA512 {
		up.SaltedPassword, err = pbkdf2.Key(sha512.New, p.password, up.Salt, p.iterations, sha512.Size)
	} else {
		up.SaltedPassword, err = pbkdf2.Key(sha256.New, p.password, up.Salt, p.iterations, sha256.Size)
	}
	return up, err
}

var configValue = lazy.Regexp(`^([^=,]+)=(\[[^\]]*\]|[^,]*)(,|$)`)

// parseConfigs reads key=value,key=[value,value]. Its errors have no password.
func parseConfigs(text string) (quotas map[string]float64, passwords []scramPassword, err error) {
	quotas = map[string]float64{}
	for text != "" {
		m := configValue().FindStringSubmatch(text)
		if m == nil {
			return nil, nil, errors.New("--add-config: expected KEY=VALUE,KEY=[VALUE,VALUE]")
		}
		text = text[len(m[0]):]
		if mechanism := mechanismOf(m[1]); mechanism != 0 {
			p := scramPassword{mechanism: mechanism, iterations: 4096}
			for part := range strings.SplitSeq(strings.Trim(m[2], "[]"), ",") {
				key, value, _ := strings.Cut(part, "=")
				switch key {
				case "password":
					p.password = value
				case "iterations":
					var n int64
					n, err = when.Int(value, 32)
					p.iterations = int(n)
				}
			}
			if err != nil || p.password == "" || p.iterations < 1 {
				return nil, nil, fmt.Errorf("--add-config %s: expected [iterations=4096,password=...]", m[1])
			}
			passwords = append(passwords, p)
			continue
		}
		quotas[m[1]], err = when.Float(m[2])
		if err != nil {
			return nil, nil, fmt.Errorf("--add-config %s: the value is not a number", m[1])
		}
	}
	return quotas, passwords, nil
}
