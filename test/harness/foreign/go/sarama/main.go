// The copy job by sarama. What fails ends it: the next one begins where the group's offsets are.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

type copier struct {
	producer sarama.AsyncProducer
	one      sync.Mutex // a producer has one transaction at a time, and each partition a goroutine
}

func main() {
	sarama.Logger = log.New(os.Stderr, "", log.LstdFlags)
	servers := strings.Split(os.Getenv("COPY_BOOTSTRAP"), ",")
	config := sarama.NewConfig()
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Transaction.ID = os.Getenv("COPY_ID")
	config.Producer.Transaction.Timeout = 20 * time.Second
	config.Producer.Transaction.Retry.Max = 200
	config.Producer.Retry.Max = 100
	config.Net.MaxOpenRequests = 1
	config.Consumer.Offsets.AutoCommit.Enable = false
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	config.Consumer.Group.Session.Timeout = 6 * time.Second
	config.Consumer.Group.Heartbeat.Interval = time.Second

	producer, err := sarama.NewAsyncProducer(servers, config) // ends what its predecessor left open, before the offsets are read
	must(err)
	go func() {
		for fault := range producer.Errors() {
			fmt.Fprintln(os.Stderr, "produce:", fault.Err)
		}
	}()
	group, err := sarama.NewConsumerGroup(servers, os.Getenv("COPY_GROUP"), config)
	must(err)
	for {
		if err := group.Consume(context.Background(), []string{os.Getenv("COPY_FROM")}, &copier{producer: producer}); err != nil {
			fmt.Fprintln(os.Stderr, "consume:", err)
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func (*copier) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*copier) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (c *copier) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		var some []*sarama.ConsumerMessage
		select {
		case <-session.Context().Done():
			return nil
		case first, open := <-claim.Messages():
			if !open {
				return nil
			}
			some = append(some, first)
		}
		for more := true; more && len(some) < 40; {
			select {
			case next, open := <-claim.Messages():
				if more = open; open {
					some = append(some, next)
				}
			default:
				more = false
			}
		}
		c.copy(session, some)
	}
}

func (c *copier) copy(session sarama.ConsumerGroupSession, some []*sarama.ConsumerMessage) {
	c.one.Lock()
	defer c.one.Unlock()
	if session.Context().Err() != nil {
		return // somebody else may hold the partition by now
	}
	must(c.producer.BeginTxn())
	for _, one := range some {
		c.producer.Input() <- &sarama.ProducerMessage{
			Topic: os.Getenv("COPY_TO"), Partition: one.Partition, Key: sarama.ByteEncoder(one.Key), Value: sarama.StringEncoder("copy of " + string(one.Value)),
		}
	}
	must(c.producer.AddMessageToTxn(some[len(some)-1], os.Getenv("COPY_GROUP"), nil))
	must(c.producer.CommitTxn())
	fmt.Println("copied", len(some))
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
