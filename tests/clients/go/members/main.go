// A franz-go member of a group with the consumer protocol, for tests/cluster.
//
//	go-members BOOTSTRAP GROUP TOPIC
//
// It prints the events that Kafka's verifiable consumer prints, and leaves the group on SIGTERM.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var printing sync.Mutex

func tell(event map[string]any) {
	printing.Lock()
	defer printing.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(event); err != nil {
		os.Exit(1)
	}
}

func teller(name string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		partitions := []map[string]any{}
		for topic, indexes := range topics {
			for _, index := range indexes {
				partitions = append(partitions, map[string]any{"topic": topic, "partition": index})
			}
		}
		tell(map[string]any{"name": name, "partitions": partitions})
	}
}

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: go-members BOOTSTRAP GROUP TOPIC")
		os.Exit(2)
	}
	//lint:ignore SA1029 franz-go asks for this very string.
	optedIn := context.WithValue(context.Background(), "opt_in_kafka_next_gen_balancer_beta", true)
	client, err := kgo.NewClient(kgo.WithContext(optedIn),
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.ConsumerGroup(os.Args[2]),
		kgo.ConsumeTopics(os.Args[3]), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		// Its heartbeats go to a dead coordinator until it has read the metadata again.
		kgo.MetadataMaxAge(5*time.Second),
		kgo.OnPartitionsAssigned(teller("partitions_assigned")),
		kgo.OnPartitionsRevoked(teller("partitions_revoked")),
		kgo.OnPartitionsLost(teller("partitions_revoked")))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	for running.Err() == nil {
		fetches := client.PollFetches(running)
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Fprintln(os.Stderr, err) })
		fetches.EachRecord(func(record *kgo.Record) {
			tell(map[string]any{"name": "record_data", "partition": record.Partition,
				"offset": record.Offset, "value": string(record.Value)})
		})
		if fetches.NumRecords() > 0 {
			err := client.CommitUncommittedOffsets(context.Background())
			tell(map[string]any{"name": "offsets_committed", "success": err == nil})
		}
		client.AllowRebalance()
	}
	client.Close()
}
