// sarama at listeners that let nobody in who does not belong.
package main

import (
	"context"
	"errors"
	"foreign/secure"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

type client struct{}

func settings(who secure.Client) *sarama.Config {
	config := sarama.NewConfig()
	config.Metadata.Retry.Max = 1
	config.Metadata.AllowAutoTopicCreation = false
	config.Producer.Return.Successes = true
	config.Producer.Retry.Max = 1
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Net.TLS.Enable, config.Net.TLS.Config = true, who.TLS
	config.Net.SASL.Enable = who.Mechanism != ""
	config.Net.SASL.Mechanism = sarama.SASLMechanism(who.Mechanism)
	config.Net.SASL.User, config.Net.SASL.Password = "alice", who.Password
	config.Net.SASL.TokenProvider = token(who.Token)
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &exchange{mechanism: who.Mechanism} }
	return config
}

type token string

func (t token) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(t)}, nil
}

// As sarama's own example has it: it leaves SCRAM to a package that its users choose.
type exchange struct {
	mechanism string
	*scram.ClientConversation
}

func (e *exchange) Begin(user, password, authzID string) error {
	hash := scram.SHA256
	if e.mechanism == sarama.SASLTypeSCRAMSHA512 {
		hash = scram.SHA512
	}
	made, err := hash.NewClient(user, password, authzID)
	if err == nil {
		e.ClientConversation = made.NewConversation()
	}
	return err
}

func (client) Write(who secure.Client, topic, value string) error {
	producer, err := sarama.NewSyncProducer(who.Servers, settings(who))
	if err != nil {
		return err
	}
	defer producer.Close()
	_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
	return err
}

func (client) Read(who secure.Client, topic, value string) error {
	group, err := sarama.NewConsumerGroup(who.Servers, value, settings(who))
	if err != nil {
		return err
	}
	defer group.Close()
	ctx, cancel := context.WithTimeout(context.Background(), secure.Patience)
	defer cancel()
	reader := &reader{value: value, found: cancel}
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{topic}, reader); err != nil {
			time.Sleep(100 * time.Millisecond)
		}
	}
	if !reader.has {
		return errors.New("its record has not come")
	}
	return nil
}

type reader struct {
	value string
	has   bool
	found func()
}

func (*reader) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*reader) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (r *reader) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case message, more := <-claim.Messages():
			if !more {
				return nil
			}
			if string(message.Value) == r.value {
				r.has = true
				r.found()
				return nil
			}
		case <-session.Context().Done():
			return nil
		}
	}
}

func main() { secure.Run("sarama", client{}) }
