// The copy job by franz-go.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(strings.Split(os.Getenv("COPY_BOOTSTRAP"), ",")...),
		kgo.TransactionalID(os.Getenv("COPY_ID")),
		kgo.TransactionTimeout(20*time.Second),
		kgo.ConsumerGroup(os.Getenv("COPY_GROUP")),
		kgo.ConsumeTopics(os.Getenv("COPY_FROM")),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100*time.Millisecond),
		kgo.RequireStableFetchOffsets(),
		kgo.SessionTimeout(6*time.Second),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)),
	)
	must(err)
	for {
		fetches := session.PollRecords(context.Background(), 40)
		for _, fault := range fetches.Errors() {
			fmt.Fprintln(os.Stderr, "poll:", fault.Err)
		}
		if fetches.NumRecords() == 0 {
			continue
		}
		must(session.Begin())
		var failed kgo.FirstErrPromise
		fetches.EachRecord(func(one *kgo.Record) {
			copied := &kgo.Record{Topic: os.Getenv("COPY_TO"), Partition: one.Partition, Key: one.Key, Value: append([]byte("copy of "), one.Value...)}
			session.Produce(context.Background(), copied, failed.Promise())
		})
		committed, err := session.End(context.Background(), failed.Err() == nil)
		must(err)
		if committed {
			fmt.Println("copied", fetches.NumRecords())
		} else {
			fmt.Fprintln(os.Stderr, "aborted:", failed.Err())
		}
	}
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
