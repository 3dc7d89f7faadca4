package main

import (
	"context"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/segmentio/kafka-go"
)

type kafkaGo struct {
	bootstrap string
	client    *kafka.Client
	transport *kafka.Transport
	writers   map[string]*kafka.Writer // by codec
}

func newKafkaGo(bootstrap string) (client, error) {
	address, err := net.ResolveTCPAddr("tcp", bootstrap)
	if err != nil {
		return nil, err
	}
	transport := &kafka.Transport{MetadataTTL: 100 * time.Millisecond}
	made := &kafka.Client{Addr: address, Transport: transport}
	return &kafkaGo{bootstrap, made, transport, map[string]*kafka.Writer{}}, nil
}

func (k *kafkaGo) create(ctx context.Context, topic string, partitions int) error {
	created, err := k.client.CreateTopics(ctx, &kafka.CreateTopicsRequest{Topics: []kafka.TopicConfig{{
		Topic: topic, NumPartitions: partitions, ReplicationFactor: -1}}})
	if err != nil {
		return err
	}
	return created.Errors[topic]
}

func (k *kafkaGo) produce(ctx context.Context, topic, codec string, records []record) error {
	writer := k.writers[codec]
	if writer == nil {
		codecs := map[string]kafka.Compression{
			"gzip": kafka.Gzip, "snappy": kafka.Snappy, "lz4": kafka.Lz4, "zstd": kafka.Zstd,
		}
		writer = &kafka.Writer{
			Addr: k.client.Addr, Transport: k.transport, Compression: codecs[codec],
			RequiredAcks: kafka.RequireAll, BatchSize: recordCount, BatchTimeout: 10 * time.Millisecond,
			// A message cannot say its partition; its key can.
			Balancer: kafka.BalancerFunc(func(message kafka.Message, partitions ...int) int {
				n, _ := strconv.Atoi(string(message.Key))
				return partitions[n%len(partitions)]
			}),
		}
		k.writers[codec] = writer
	}
	messages := make([]kafka.Message, len(records))
	for i, each := range records {
		messages[i] = kafka.Message{Topic: topic, Key: []byte(each.key), Value: []byte(each.value),
			Time: time.UnixMilli(each.millis)}
	}
	return writer.WriteMessages(ctx, messages...)
}

func kafkaGoRecord(message kafka.Message) record {
	return record{int32(message.Partition), message.Offset, string(message.Key),
		string(message.Value), message.Time.UnixMilli()}
}

func (k *kafkaGo) read(ctx context.Context, topic string, partition int32, since int64,
	count int) ([]record, error) {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{k.bootstrap}, Topic: topic,
		Partition: int(partition), MaxWait: 500 * time.Millisecond})
	defer reader.Close()
	err := reader.SetOffset(kafka.FirstOffset)
	if since != 0 {
		err = reader.SetOffsetAt(ctx, time.UnixMilli(since))
	}
	var records []record
	for err == nil && len(records) < count {
		var message kafka.Message
		if message, err = reader.ReadMessage(ctx); err == nil {
			records = append(records, kafkaGoRecord(message))
		}
	}
	return records, err
}

type kafkaGoMember struct {
	reader *kafka.Reader
	read   []kafka.Message
}

func (k *kafkaGo) join(options memberOptions) (member, error) {
	if options.isStatic {
		return nil, absent("its reader takes no group.instance.id")
	}
	if options.cooperative {
		return nil, absent("it only rebalances eagerly")
	}
	return &kafkaGoMember{reader: kafka.NewReader(kafka.ReaderConfig{
		Brokers: []string{k.bootstrap}, GroupID: options.group, Topic: options.topic,
		Dialer:      &kafka.Dialer{ClientID: options.name, Timeout: 10 * time.Second},
		StartOffset: kafka.FirstOffset, MaxWait: 500 * time.Millisecond,
		HeartbeatInterval: 200 * time.Millisecond, SessionTimeout: sessionTimeout,
	})}, nil
}

func (m *kafkaGoMember) next(ctx context.Context, atMost int) ([]record, error) {
	var records []record
	for len(records) < atMost {
		message, err := m.reader.FetchMessage(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			return records, nil
		}
		if err != nil {
			return nil, err
		}
		m.read = append(m.read, message)
		records = append(records, kafkaGoRecord(message))
	}
	return records, nil
}

func (m *kafkaGoMember) commit(ctx context.Context) error {
	return m.reader.CommitMessages(ctx, m.read...)
}

func (m *kafkaGoMember) lost() int { return 0 }
func (m *kafkaGoMember) leave()    { _ = m.reader.Close() }

func (k *kafkaGo) assignments(ctx context.Context, group string) (map[string][]int32, error) {
	groups, err := k.client.DescribeGroups(ctx, &kafka.DescribeGroupsRequest{GroupIDs: []string{group}})
	if err != nil || groups.Groups[0].GroupState != "Stable" {
		return nil, err
	}
	owned := map[string][]int32{}
	for _, each := range groups.Groups[0].Members {
		for _, topic := range each.MemberAssignments.Topics {
			for _, partition := range topic.Partitions {
				owned[each.ClientID] = append(owned[each.ClientID], int32(partition))
			}
		}
	}
	return owned, nil
}

// metadata asks with a transport of its own, since each one answers from memory.
func (k *kafkaGo) metadata(ctx context.Context, topics ...string) (*kafka.MetadataResponse, error) {
	transport := &kafka.Transport{}
	defer transport.CloseIdleConnections()
	fresh := &kafka.Client{Addr: k.client.Addr, Transport: transport}
	return fresh.Metadata(ctx, &kafka.MetadataRequest{Topics: topics})
}

func (k *kafkaGo) topics(ctx context.Context) ([]string, error) {
	metadata, err := k.metadata(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, topic := range metadata.Topics {
		names = append(names, topic.Name)
	}
	return names, nil
}

func (k *kafkaGo) groups(ctx context.Context) ([]string, error) {
	listed, err := k.client.ListGroups(ctx, &kafka.ListGroupsRequest{})
	if err != nil {
		return nil, err
	}
	var names []string
	for _, group := range listed.Groups {
		names = append(names, group.GroupID)
	}
	return names, listed.Error
}

func (k *kafkaGo) partitions(ctx context.Context, topic string) (int, error) {
	metadata, err := k.metadata(ctx, topic)
	if err != nil {
		return 0, err
	}
	return len(metadata.Topics[0].Partitions), metadata.Topics[0].Error
}

func (k *kafkaGo) config(ctx context.Context, topic, key string) (string, error) {
	described, err := k.client.DescribeConfigs(ctx, &kafka.DescribeConfigsRequest{
		Resources: []kafka.DescribeConfigRequestResource{{ResourceType: kafka.ResourceTypeTopic,
			ResourceName: topic, ConfigNames: []string{key}}}})
	if err != nil {
		return "", err
	}
	found := described.Resources[0]
	if found.Error != nil || len(found.ConfigEntries) == 0 {
		return "", found.Error
	}
	return found.ConfigEntries[0].ConfigValue, nil
}

func (k *kafkaGo) setConfig(ctx context.Context, topic, key, value string) error {
	set := kafka.IncrementalAlterConfigsRequestConfig{
		Name: key, Value: value, ConfigOperation: kafka.ConfigOperationSet}
	altered, err := k.client.IncrementalAlterConfigs(ctx, &kafka.IncrementalAlterConfigsRequest{
		Resources: []kafka.IncrementalAlterConfigsRequestResource{{
			ResourceType: kafka.ResourceTypeTopic, ResourceName: topic,
			Configs: []kafka.IncrementalAlterConfigsRequestConfig{set}}}})
	if err != nil {
		return err
	}
	return altered.Resources[0].Error
}

func (k *kafkaGo) remove(ctx context.Context, topic string) error {
	deleted, err := k.client.DeleteTopics(ctx, &kafka.DeleteTopicsRequest{Topics: []string{topic}})
	if err != nil {
		return err
	}
	return deleted.Errors[topic]
}
