package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

type saramaClient struct {
	bootstrap []string
	admin     sarama.ClusterAdmin
	producers map[string]sarama.SyncProducer // by codec
}

func saramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.V4_1_0_0
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	return config
}

func newSarama(bootstrap string) (client, error) {
	addresses := []string{bootstrap}
	admin, err := sarama.NewClusterAdmin(addresses, saramaConfig())
	return &saramaClient{addresses, admin, map[string]sarama.SyncProducer{}}, err
}

func (s *saramaClient) create(_ context.Context, topic string, partitions int) error {
	detail := &sarama.TopicDetail{NumPartitions: int32(partitions), ReplicationFactor: -1}
	return s.admin.CreateTopic(topic, detail, false)
}

func (s *saramaClient) produce(_ context.Context, topic, codec string, records []record) error {
	producer := s.producers[codec]
	if producer == nil {
		config := saramaConfig()
		if err := config.Producer.Compression.UnmarshalText([]byte(codec)); err != nil {
			return err
		}
		config.Producer.Partitioner = sarama.NewManualPartitioner
		config.Producer.Return.Successes = true
		config.Producer.Idempotent = true
		config.Producer.RequiredAcks = sarama.WaitForAll
		config.Net.MaxOpenRequests = 1
		made, err := sarama.NewSyncProducer(s.bootstrap, config)
		if err != nil {
			return err
		}
		producer = made
		s.producers[codec] = made
	}
	messages := make([]*sarama.ProducerMessage, len(records))
	for i, each := range records {
		messages[i] = &sarama.ProducerMessage{
			Topic: topic, Partition: each.partition, Key: sarama.StringEncoder(each.key),
			Value: sarama.StringEncoder(each.value), Timestamp: time.UnixMilli(each.millis),
		}
	}
	return producer.SendMessages(messages)
}

func saramaRecord(message *sarama.ConsumerMessage) record {
	return record{message.Partition, message.Offset, string(message.Key), string(message.Value),
		message.Timestamp.UnixMilli()}
}

func (s *saramaClient) read(ctx context.Context, topic string, partition int32,
	since int64, count int) ([]record, error) {
	client, err := sarama.NewClient(s.bootstrap, saramaConfig())
	if err != nil {
		return nil, err
	}
	defer client.Close()
	from := sarama.OffsetOldest
	if since != 0 {
		if from, err = client.GetOffset(topic, partition, since); err != nil {
			return nil, err
		}
	}
	consumer, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		return nil, err
	}
	messages, err := consumer.ConsumePartition(topic, partition, from)
	if err != nil {
		return nil, err
	}
	defer messages.Close()
	var records []record
	for len(records) < count {
		select {
		case message := <-messages.Messages():
			records = append(records, saramaRecord(message))
		case <-ctx.Done():
			return records, ctx.Err()
		}
	}
	return records, nil
}

// saramaMember hands on what the library calls it with, one goroutine a partition.
type saramaMember struct {
	messages chan *sarama.ConsumerMessage
	session  atomic.Value
	taken    atomic.Int32
	read     []*sarama.ConsumerMessage
	stop     func()
}

func (s *saramaClient) join(options memberOptions) (member, error) {
	config := saramaConfig()
	config.ClientID = options.name
	config.Consumer.Group.Session.Timeout = sessionTimeout
	config.Consumer.Group.Heartbeat.Interval = 200 * time.Millisecond
	if options.isStatic {
		config.Consumer.Group.InstanceId = options.name
	}
	if options.cooperative {
		config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{
			sarama.NewBalanceStrategyCooperativeSticky()}
	}
	group, err := sarama.NewConsumerGroup(s.bootstrap, options.group, config)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &saramaMember{messages: make(chan *sarama.ConsumerMessage)}
	var loop sync.WaitGroup
	loop.Go(func() {
		for ctx.Err() == nil {
			// A session ends with each rebalance, and with an error when the node is away.
			if err := group.Consume(ctx, []string{options.topic}, m); err != nil {
				fmt.Fprintln(os.Stderr, options.name, err)
				time.Sleep(pollTime)
			}
		}
	})
	m.stop = sync.OnceFunc(func() {
		cancel()
		loop.Wait()
		_ = group.Close()
	})
	return m, nil
}

func (m *saramaMember) Setup(session sarama.ConsumerGroupSession) error {
	m.session.Store(&session)
	return nil
}

func (m *saramaMember) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (m *saramaMember) ConsumeClaim(session sarama.ConsumerGroupSession,
	claim sarama.ConsumerGroupClaim) error {
	defer m.taken.Add(1)
	for message := range claim.Messages() {
		select {
		case m.messages <- message:
		case <-session.Context().Done():
			return nil
		}
	}
	return nil
}

func (m *saramaMember) next(ctx context.Context, atMost int) ([]record, error) {
	var records []record
	for len(records) < atMost {
		select {
		case message := <-m.messages:
			m.read = append(m.read, message)
			records = append(records, saramaRecord(message))
		case <-ctx.Done():
			return records, nil
		}
	}
	return records, nil
}

func (m *saramaMember) commit(context.Context) error {
	session := *m.session.Load().(*sarama.ConsumerGroupSession)
	for _, message := range m.read {
		session.MarkMessage(message, "")
	}
	session.Commit()
	return nil
}

func (m *saramaMember) lost() int { return int(m.taken.Load()) }
func (m *saramaMember) leave()    { m.stop() }

func (s *saramaClient) assignments(_ context.Context, group string) (map[string][]int32, error) {
	groups, err := s.admin.DescribeConsumerGroups([]string{group})
	if err != nil || groups[0].State != "Stable" {
		return nil, err
	}
	owned := map[string][]int32{}
	for _, each := range groups[0].Members {
		assigned, err := each.GetMemberAssignment()
		if err != nil {
			return nil, err
		}
		for _, partitions := range assigned.Topics {
			owned[each.ClientId] = partitions
		}
	}
	return owned, nil
}

func (s *saramaClient) topics(context.Context) ([]string, error) {
	// The brokers were killed before this, and sarama's admin fails once on each old connection.
	admin, err := sarama.NewClusterAdmin(s.bootstrap, saramaConfig())
	if err != nil {
		return nil, err
	}
	s.admin.Close()
	s.admin = admin
	topics, err := s.admin.ListTopics()
	return slices.Collect(maps.Keys(topics)), err
}

func (s *saramaClient) groups(context.Context) ([]string, error) {
	groups, err := s.admin.ListConsumerGroups()
	return slices.Collect(maps.Keys(groups)), err
}

func (s *saramaClient) partitions(_ context.Context, topic string) (int, error) {
	topics, err := s.admin.DescribeTopics([]string{topic})
	if err != nil {
		return 0, err
	}
	return len(topics[0].Partitions), nil
}

func (s *saramaClient) config(_ context.Context, topic, key string) (string, error) {
	configs, err := s.admin.DescribeConfig(sarama.ConfigResource{
		Type: sarama.TopicResource, Name: topic, ConfigNames: []string{key}})
	if err != nil || len(configs) == 0 {
		return "", err
	}
	return configs[0].Value, nil
}

func (s *saramaClient) setConfig(_ context.Context, topic, key, value string) error {
	set := sarama.IncrementalAlterConfigsEntry{
		Operation: sarama.IncrementalAlterConfigsOperationSet, Value: &value}
	return s.admin.IncrementalAlterConfig(sarama.TopicResource, topic,
		map[string]sarama.IncrementalAlterConfigsEntry{key: set}, false)
}

func (s *saramaClient) remove(_ context.Context, topic string) error {
	return s.admin.DeleteTopic(topic)
}
