package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

type franz struct{}

var ctx = context.Background()

func (franz) open(options ...kgo.Opt) *kgo.Client {
	if token != "" {
		login := plain.Auth{User: "user", Pass: token}.AsMechanism()
		options = append(options, kgo.DialTLSConfig(tlsConfig()), kgo.SASL(login))
	}
	return must(kgo.NewClient(append(options, kgo.SeedBrokers(addresses...))...))
}

func (f franz) admin() *kadm.Client { return kadm.NewClient(f.open()) }

func (f franz) create(topic string, count int) {
	must(f.admin().CreateTopic(ctx, int32(count), -1, nil, topic))
}

func (f franz) topics() []string { return must(f.admin().ListTopics(ctx)).Names() }

func (f franz) groups() []string { return must(f.admin().ListGroups(ctx)).Groups() }

func (f franz) committed(name string) (offsets []int64) {
	for _, commit := range must(f.admin().FetchOffsets(ctx, name))[name] {
		offsets = append(offsets, commit.At)
	}
	return offsets
}

func (f franz) delete(name string) {
	must(f.admin().DeleteGroup(ctx, name))
	must(f.admin().DeleteTopic(ctx, name))
}

func (f franz) produce(topic, codec string, records [][]string) {
	producer := f.open(kgo.ProducerBatchCompression(map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[codec]))
	defer producer.Close()
	var batch []*kgo.Record
	for _, it := range records {
		headers := []kgo.RecordHeader{{Key: "h", Value: []byte(it[2])}}
		batch = append(batch, &kgo.Record{Topic: topic, Key: []byte(it[0]), Value: []byte(it[1]), Headers: headers})
	}
	check(producer.ProduceSync(ctx, batch...).FirstErr())
}

func (f franz) consume(name string, count int) (records []string) {
	consumer := f.open(kgo.ConsumerGroup(name), kgo.ConsumeTopics(name), kgo.DisableAutoCommit())
	defer consumer.Close()
	for len(records) < count {
		fetches := consumer.PollFetches(ctx)
		check(fetches.Err())
		for _, it := range fetches.Records() {
			records = append(records, fmt.Sprintf("%s,%s,%s", it.Key, it.Value, it.Headers[0].Value))
		}
	}
	check(consumer.CommitUncommittedOffsets(ctx))
	return records
}

func (f franz) transact(name string) {
	producer := f.open(kgo.TransactionalID(name))
	defer producer.Close()
	check(producer.BeginTransaction())
}

func (f franz) follow(topic string) {
	consumer := f.open(kgo.ConsumeTopics(topic))
	for {
		consumer.PollFetches(ctx).EachRecord(func(it *kgo.Record) { fmt.Println(string(it.Value)) })
	}
}

// A member for group-protocols.ts. It leaves at the next input.
func (f franz) member(name string) {
	owned := 0
	count := func(sign int) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, client *kgo.Client, topics map[string][]int32) {
			for _, partitions := range topics {
				owned += sign * len(partitions)
			}
			if sign < 0 {
				client.CommitUncommittedOffsets(ctx)
			}
			fmt.Println("owns", owned)
		}
	}
	options := []kgo.Opt{
		kgo.ConsumerGroup(name), kgo.ConsumeRegex(), kgo.ConsumeTopics(name + ".*"), kgo.AutoCommitInterval(200 * time.Millisecond),
		kgo.MetadataMaxAge(5 * time.Second), kgo.OnPartitionsAssigned(count(1)), kgo.OnPartitionsRevoked(count(-1)),
	}
	if os.Getenv("KAFKA_GROUP_PROTOCOL") == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	consumer := f.open(options...)
	go func() {
		for fetches := consumer.PollFetches(ctx); !fetches.IsClientClosed(); fetches = consumer.PollFetches(ctx) {
			fetches.EachRecord(func(it *kgo.Record) { fmt.Println("read", string(it.Value)) })
		}
	}()
	os.Stdin.Read(make([]byte, 1))
	consumer.Close()
	os.Exit(0)
}
