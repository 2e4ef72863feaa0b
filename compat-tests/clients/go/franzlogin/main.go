// The franz-go probe of security/mechanisms_test.py.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type testCase struct {
	Topic, Address, Protocol, Mechanism, User, Secret, Authority, Store string
	Seconds                                                             int
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func (c testCase) options() []kgo.Opt {
	options := []kgo.Opt{kgo.SeedBrokers(c.Address), kgo.DefaultProduceTopic(c.Topic), kgo.ConsumeTopics(c.Topic)}
	if strings.HasSuffix(c.Protocol, "SSL") {
		config := &tls.Config{RootCAs: x509.NewCertPool()}
		config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(c.Authority)))
		if c.Store != "" {
			config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(c.Store, c.Store))}
		}
		options = append(options, kgo.DialTLSConfig(config))
	}
	password := scram.Auth{User: c.User, Pass: c.Secret}
	for _, mechanism := range []sasl.Mechanism{password.AsSha256Mechanism(), password.AsSha512Mechanism(),
		plain.Auth{User: c.User, Pass: c.Secret}.AsMechanism(), oauth.Auth{Token: c.Secret}.AsMechanism()} {
		if mechanism.Name() == c.Mechanism {
			options = append(options, kgo.SASL(mechanism))
		}
	}
	return options
}

func (c testCase) probe() (string, error) {
	client := must(kgo.NewClient(c.options()...))
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		return "", err
	}
	for range 10*c.Seconds + 1 {
		if err := client.ProduceSync(ctx, kgo.StringRecord(c.Topic)).FirstErr(); err != nil {
			return "", err
		}
		time.Sleep(100 * time.Millisecond)
	}
	fetches := client.PollFetches(ctx)
	if err := fetches.Err(); err != nil {
		return "", err
	}
	return string(fetches.Records()[0].Value), nil
}

func main() {
	var cases []testCase
	if err := json.NewDecoder(os.Stdin).Decode(&cases); err != nil {
		log.Fatal(err)
	}
	for _, c := range cases {
		value, err := c.probe()
		if err != nil {
			value = "error: " + err.Error()
		}
		fmt.Println("result:", value)
	}
}
