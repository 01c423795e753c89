// first franz-go|sarama HOST:PORT writes one record, which needs the address that the broker advertises.
package main

import (
	"context"
	"os"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	if os.Args[1] == "sarama" {
		config := sarama.NewConfig()
		config.Producer.Return.Successes = true
		producer, err := sarama.NewSyncProducer(os.Args[2:], config)
		must(err)
		_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: "first", Value: sarama.StringEncoder("sarama")})
		must(err)
		return
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[2]))
	must(err)
	limit, cancel := context.WithTimeout(context.Background(), 8*time.Second)
	defer cancel()
	must(client.ProduceSync(limit, &kgo.Record{Topic: "first", Value: []byte("franz-go")}).FirstErr())
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
