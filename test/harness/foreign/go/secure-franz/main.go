// franz-go at listeners that let nobody in who does not belong.
package main

import (
	"context"
	"foreign/secure"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type franz struct{}

func client(who secure.Client, more ...kgo.Opt) (*kgo.Client, error) {
	options := append(more, kgo.SeedBrokers(who.Servers...), kgo.DialTLSConfig(who.TLS), kgo.RequestRetries(1))
	if mechanism := login(who); mechanism != nil {
		options = append(options, kgo.SASL(mechanism))
	}
	return kgo.NewClient(options...)
}

func login(who secure.Client) sasl.Mechanism {
	switch who.Mechanism {
	case "PLAIN":
		return plain.Auth{User: "alice", Pass: who.Password}.AsMechanism()
	case "SCRAM-SHA-256":
		return scram.Auth{User: "alice", Pass: who.Password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return scram.Auth{User: "alice", Pass: who.Password}.AsSha512Mechanism()
	case "OAUTHBEARER":
		return oauth.Auth{Token: who.Token}.AsMechanism()
	}
	return nil
}

func (franz) Write(who secure.Client, topic, value string) error {
	one, err := client(who, kgo.RecordRetries(1), kgo.UnknownTopicRetries(1))
	if err != nil {
		return err
	}
	defer one.Close()
	ctx, cancel := context.WithTimeout(context.Background(), secure.Patience)
	defer cancel()
	if err := one.Ping(ctx); err != nil {
		return err
	}
	return one.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()
}

func (franz) Read(who secure.Client, topic, value string) error {
	one, err := client(who, kgo.ConsumerGroup(value), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return err
	}
	defer one.Close()
	ctx, cancel := context.WithTimeout(context.Background(), secure.Patience)
	defer cancel()
	for {
		fetches := one.PollFetches(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		for _, record := range fetches.Records() {
			if string(record.Value) == value {
				return nil
			}
		}
	}
}

func main() { secure.Run("franz-go", franz{}) }
