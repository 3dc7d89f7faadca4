package main

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

type franz struct {
	bootstrap string
	admin     *kadm.Client
	producers map[string]*kgo.Client // by codec
}

func newFranz(bootstrap string) (client, error) {
	// Answers from memory would hide what a check has just changed.
	made, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		return nil, err
	}
	return &franz{bootstrap, kadm.NewClient(made), map[string]*kgo.Client{}}, nil
}

func (f *franz) create(ctx context.Context, topic string, partitions int) error {
	_, err := f.admin.CreateTopic(ctx, int32(partitions), 1, nil, topic)
	return err
}

func (f *franz) produce(ctx context.Context, topic, codec string, records []record) error {
	producer := f.producers[codec]
	if producer == nil {
		codecs := map[string]kgo.CompressionCodec{
			"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
			"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
		}
		made, err := kgo.NewClient(kgo.SeedBrokers(f.bootstrap),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(codecs[codec]))
		if err != nil {
			return err
		}
		producer = made
		f.producers[codec] = made
	}
	messages := make([]*kgo.Record, len(records))
	for i, each := range records {
		messages[i] = &kgo.Record{
			Topic: topic, Partition: each.partition, Key: []byte(each.key), Value: []byte(each.value),
			Timestamp: time.UnixMilli(each.millis),
		}
	}
	return producer.ProduceSync(ctx, messages...).FirstErr()
}

func franzRecords(fetches kgo.Fetches) []record {
	var records []record
	for _, each := range fetches.Records() {
		records = append(records, record{each.Partition, each.Offset, string(each.Key),
			string(each.Value), each.Timestamp.UnixMilli()})
	}
	return records
}

func (f *franz) read(ctx context.Context, topic string, partition int32, since int64,
	count int) ([]record, error) {
	from := kgo.NewOffset().AtStart()
	if since != 0 {
		from = kgo.NewOffset().AfterMilli(since)
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(f.bootstrap),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: from}}))
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	var records []record
	for len(records) < count {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		records = append(records, franzRecords(fetches)...)
	}
	return records, nil
}

type franzMember struct {
	client *kgo.Client
	taken  atomic.Int32
	read   []*kgo.Record
}

func (f *franz) join(options memberOptions) (member, error) {
	m := &franzMember{}
	taken := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		m.taken.Add(int32(len(partitions[options.topic])))
	}
	settings := []kgo.Opt{
		kgo.SeedBrokers(f.bootstrap), kgo.ClientID(options.name), kgo.ConsumerGroup(options.group),
		kgo.ConsumeTopics(options.topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.DisableAutoCommit(), kgo.SessionTimeout(sessionTimeout),
		kgo.HeartbeatInterval(200 * time.Millisecond), kgo.OnPartitionsRevoked(taken),
		kgo.OnPartitionsLost(taken), kgo.Balancers(kgo.RangeBalancer()),
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.MetadataMaxAge(500 * time.Millisecond),
	}
	if options.isStatic {
		settings = append(settings, kgo.InstanceID(options.name))
	}
	if options.cooperative {
		settings = append(settings, kgo.Balancers(kgo.CooperativeStickyBalancer()))
	}
	made, err := kgo.NewClient(settings...)
	if err != nil {
		return nil, err
	}
	m.client = made
	return m, nil
}

func (m *franzMember) next(ctx context.Context, atMost int) ([]record, error) {
	fetches := m.client.PollRecords(ctx, atMost)
	// A member that was forgotten while the node was away says so, and joins again by itself.
	var forgotten *kgo.ErrGroupSession
	err := fetches.Err()
	if err != nil && !errors.Is(err, context.DeadlineExceeded) && !errors.As(err, &forgotten) {
		return nil, err
	}
	m.read = append(m.read, fetches.Records()...)
	return franzRecords(fetches), nil
}

func (m *franzMember) commit(ctx context.Context) error {
	return m.client.CommitRecords(ctx, m.read...)
}

func (m *franzMember) lost() int { return int(m.taken.Load()) }
func (m *franzMember) leave()    { m.client.Close() }

func (f *franz) assignments(ctx context.Context, group string) (map[string][]int32, error) {
	groups, err := f.admin.DescribeGroups(ctx, group)
	if err != nil || groups[group].State != "Stable" {
		return nil, err
	}
	owned := map[string][]int32{}
	for _, each := range groups[group].Members {
		if assigned, ok := each.Assigned.AsConsumer(); ok {
			for _, topic := range assigned.Topics {
				owned[each.ClientID] = topic.Partitions
			}
		}
	}
	return owned, nil
}

func (f *franz) topics(ctx context.Context) ([]string, error) {
	topics, err := f.admin.ListTopics(ctx)
	// The client tries Metadata four times, and may have as many connections from before a kill.
	if errors.Is(err, io.EOF) {
		topics, err = f.admin.ListTopics(ctx)
	}
	return topics.Names(), err
}

func (f *franz) groups(ctx context.Context) ([]string, error) {
	groups, err := f.admin.ListGroups(ctx)
	// The client does not repeat a request to all brokers that met a connection from before a kill.
	if errors.Is(err, io.EOF) {
		groups, err = f.admin.ListGroups(ctx)
	}
	return groups.Groups(), err
}

func (f *franz) partitions(ctx context.Context, topic string) (int, error) {
	topics, err := f.admin.ListTopics(ctx, topic)
	return len(topics[topic].Partitions), err
}

func (f *franz) config(ctx context.Context, topic, key string) (string, error) {
	described, err := f.admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return "", err
	}
	for _, config := range described[0].Configs {
		if config.Key == key {
			return config.MaybeValue(), nil
		}
	}
	return "", described[0].Err
}

func (f *franz) setConfig(ctx context.Context, topic, key, value string) error {
	set := []kadm.AlterConfig{{Name: key, Value: &value}}
	altered, err := f.admin.AlterTopicConfigs(ctx, set, topic)
	if err != nil {
		return err
	}
	return altered[0].Err
}

func (f *franz) remove(ctx context.Context, topic string) error {
	_, err := f.admin.DeleteTopic(ctx, topic)
	return err
}
