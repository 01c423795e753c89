// franz-go's share consumer. One line a check.
package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var seeds = kgo.SeedBrokers(strings.Split(os.Getenv("KONTIKI_BOOTSTRAP"), ",")...)

// A topic and a share group of the same name, which begins at the earliest offset.
type queue struct {
	ctx   context.Context
	name  string
	admin *kgo.Client
}

func main() {
	accept := func(*kgo.Record) kgo.AckStatus { return kgo.AckAccept }
	check("released records come again up to the limit, accepted and rejected ones do not", "share.delivery.count.limit=3", func(q queue) {
		q.fill(0, 4)
		member := q.join()
		defer member.Close()
		verdicts := []kgo.AckStatus{kgo.AckAccept, kgo.AckRelease, kgo.AckReject, kgo.AckAccept}
		equal(q.work(member, 6, func(r *kgo.Record) kgo.AckStatus { return verdicts[r.Offset] }), "0x1 1x1 1x2 1x3 2x1 3x1")
		q.fill(4, 5)
		equal(q.work(member, 1, accept), "4x1")
	})
	check("a strict limit cuts a batch, and what a closing member holds goes to the next at once", "share.record.lock.duration.ms=60000", func(q queue) {
		q.fill(0, 5)
		first := q.join(kgo.ShareMaxRecords(2), kgo.ShareMaxRecordsStrict())
		held := q.poll(first)
		equal(strconv.Itoa(len(held)), "2")
		held[0].Ack(kgo.AckAccept)
		held[1].Ack(kgo.AckRelease)
		first.Close()
		next := q.join()
		defer next.Close()
		got := q.work(next, 4, accept)
		equal(got[:3]+" "+got[4:5]+got[8:9]+got[12:13], "1x2 234") // the first member may have fetched ahead
	})
	check("a renewed lock outlasts its duration", "share.record.lock.duration.ms=3000", func(q queue) {
		q.fill(0, 1)
		member := q.join()
		defer member.Close()
		record := q.poll(member)[0]
		for end := time.Now().Add(4 * time.Second); time.Now().Before(end); time.Sleep(300 * time.Millisecond) {
			record.Ack(kgo.AckRenew)
			must(member.FlushAcks(q.ctx))
		}
		record.Ack(kgo.AckAccept)
		must(member.FlushAcks(q.ctx))
		q.fill(1, 2)
		equal(q.work(member, 1, accept), "1x1")
	})
}

var queues = 0

func check(what, setting string, body func(queue)) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	defer func() {
		if fault := recover(); fault != nil {
			fmt.Printf("FAILED: franz-go: share groups: %s: %v\n", what, fault)
		}
	}()
	admin, err := kgo.NewClient(seeds, kgo.ProducerLinger(50*time.Millisecond))
	must(err)
	defer admin.Close()
	queues++
	q := queue{ctx, fmt.Sprintf("franz-share-%d-%d", os.Getpid(), queues), admin}
	q.create("share.auto.offset.reset=earliest", setting)
	body(q)
	fmt.Printf("ok: franz-go: share groups: %s\n", what)
}

func (q queue) create(settings ...string) {
	group := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: 32, ResourceName: q.name}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		group.Configs = append(group.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = append(alter.Resources, group)
	altered, err := alter.RequestWith(q.ctx, q.admin)
	must(err)
	must(kerr.ErrorForCode(altered.Resources[0].ErrorCode))
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{Topic: q.name, NumPartitions: 1, ReplicationFactor: -1})
	created, err := create.RequestWith(q.ctx, q.admin)
	must(err)
	must(kerr.ErrorForCode(created.Topics[0].ErrorCode))
}

func (q queue) fill(from, to int) {
	var records []*kgo.Record
	for i := from; i < to; i++ {
		records = append(records, &kgo.Record{Topic: q.name, Value: []byte(strconv.Itoa(i))})
	}
	must(q.admin.ProduceSync(q.ctx, records...).FirstErr())
}

func (q queue) join(more ...kgo.Opt) *kgo.Client {
	report := kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
		if !results.Ok() {
			fmt.Printf("FAILED: franz-go: share groups: an acknowledgement in %s: %v\n", q.name, results.Error())
		}
	})
	member, err := kgo.NewClient(append(more, seeds, kgo.ShareGroup(q.name), kgo.ConsumeTopics(q.name), kgo.FetchMaxWait(100*time.Millisecond), report)...)
	must(err)
	return member
}

func (q queue) poll(member *kgo.Client) []*kgo.Record {
	for {
		fetches := member.PollFetches(q.ctx)
		must(fetches.Err())
		if !fetches.Empty() {
			return fetches.Records()
		}
	}
}

// Polls and acknowledges until so many records have come, and returns them sorted, as "value x delivery count".
func (q queue) work(member *kgo.Client, count int, verdict func(*kgo.Record) kgo.AckStatus) string {
	var got []string
	for len(got) < count {
		for _, record := range q.poll(member) {
			got = append(got, fmt.Sprintf("%sx%d", record.Value, record.DeliveryCount()))
			record.Ack(verdict(record))
		}
		must(member.FlushAcks(q.ctx))
	}
	slices.Sort(got)
	return strings.Join(got, " ")
}

func equal(got, want string) {
	if got != want {
		panic(fmt.Sprintf("wanted %q, got %q", want, got))
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
