// Logins of franz-go and sarama, as tests/sasl/test_clients.py describes them.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type login struct{ address, protocol, mechanism, user, secret, ca, identity string }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (l login) tls() *tls.Config {
	if !strings.HasSuffix(l.protocol, "SSL") {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(l.ca)))
	if l.mechanism == "" {
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(l.identity+".crt", l.identity+".key"))}
	}
	return config
}

func (l login) sasl() sasl.Mechanism {
	auth := scram.Auth{User: l.user, Pass: l.secret, IsToken: l.mechanism == "DELEGATION"}
	switch l.mechanism {
	case "PLAIN":
		return plain.Auth{User: l.user, Pass: l.secret}.AsMechanism()
	case "OAUTHBEARER":
		return oauth.Auth{Token: l.secret}.AsMechanism()
	case "SCRAM-SHA-256":
		return auth.AsSha256Mechanism()
	}
	return auth.AsSha512Mechanism()
}

func (l login) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: l.secret}, nil
}

func byFranz(l login) error {
	options := []kgo.Opt{kgo.SeedBrokers(l.address), kgo.DialTLSConfig(l.tls()), kgo.AllowAutoTopicCreation()}
	if l.mechanism != "" {
		options = append(options, kgo.SASL(l.sasl()))
	}
	client := must(kgo.NewClient(options...))
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		return err
	}
	return client.ProduceSync(ctx, &kgo.Record{Topic: "logins", Value: []byte("x")}).FirstErr()
}

// sarama leaves the arithmetic of SCRAM to its users.
type conversation struct {
	mechanism sasl.Mechanism
	session   sasl.Session
	done      bool
}

func (c *conversation) Begin(_, _, _ string) error { return nil }
func (c *conversation) Done() bool                 { return c.done }
func (c *conversation) Step(challenge string) (string, error) {
	var message []byte
	var err error
	if c.session == nil {
		c.session, message, err = c.mechanism.Authenticate(context.Background(), "")
	} else {
		c.done, message, err = c.session.Challenge([]byte(challenge))
	}
	return string(message), err
}

func bySarama(l login) error {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Metadata.Retry.Backoff = 50 * time.Millisecond
	config.Net.TLS.Config = l.tls()
	config.Net.TLS.Enable = config.Net.TLS.Config != nil
	config.Net.SASL.Enable = l.mechanism != ""
	config.Net.SASL.Mechanism = sarama.SASLMechanism(l.mechanism)
	config.Net.SASL.User, config.Net.SASL.Password, config.Net.SASL.TokenProvider = l.user, l.secret, l
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &conversation{mechanism: l.sasl()} }
	producer, err := sarama.NewSyncProducer([]string{l.address}, config)
	if err != nil {
		return err
	}
	defer producer.Close()
	_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: "logins", Value: sarama.StringEncoder("x")})
	return err
}

func main() {
	attempt := map[string]func(login) error{"franz": byFranz, "sarama": bySarama}[os.Args[1]]
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		f := strings.Split(lines.Text(), "\t")
		err := attempt(login{f[0], f[1], f[2], f[3], f[4], f[5], f[6]})
		switch {
		case err == nil:
			fmt.Println("ok")
		case errors.Is(err, kerr.SaslAuthenticationFailed), errors.Is(err, sarama.ErrSASLAuthenticationFailed),
			strings.Contains(err.Error(), "unexpected data in oauth response"):
			fmt.Println("refused")
		default:
			fmt.Printf("%q\n", err)
		}
	}
}
