// Reads a topic from its start with franz-go, for tests/bench/rows_reads.py.
//
//	go-reads BOOTSTRAP TOPIC RECORDS GROUPS
//
// With GROUPS 0 one client reads without a group. Otherwise each of so many groups has one member.
// It ends when every reader has RECORDS records, and fails at a gap in the offsets.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	fetchBytes = 50 << 20
	// The groups together then hold about as much memory as a few single readers.
	groupFetchBytes = 4 << 20
	minutesMax      = 3
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 4 {
		return errors.New("usage: go-reads BOOTSTRAP TOPIC RECORDS GROUPS")
	}
	records, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	groups, err := strconv.Atoi(args[3])
	if err != nil {
		return err
	}
	source := []kgo.Opt{kgo.SeedBrokers(args[0]), kgo.ConsumeTopics(args[1])}
	if groups == 0 {
		return read(records, append(source, kgo.FetchMaxBytes(fetchBytes),
			kgo.FetchMaxPartitionBytes(fetchBytes)))
	}
	results := make(chan error)
	for number := range groups {
		group := fmt.Sprintf("reads-%d-%d", os.Getpid(), number)
		options := []kgo.Opt{kgo.ConsumerGroup(group), kgo.FetchMaxBytes(groupFetchBytes)}
		go func() { results <- read(records, append(options, source...)) }()
	}
	for range groups {
		err = errors.Join(err, <-results)
	}
	return err
}

func read(records int, options []kgo.Opt) error {
	// A last, empty poll must not hold the end back.
	client, err := kgo.NewClient(append(options, kgo.FetchMaxWait(100*time.Millisecond))...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), minutesMax*time.Minute)
	defer cancel()
	next := map[int32]int64{}
	for records > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("%d records before the end: %w", records, err)
		}
		for each := fetches.RecordIter(); !each.Done(); records-- {
			record := each.Next()
			if record.Offset != next[record.Partition] {
				return fmt.Errorf("partition %d has offset %d in place of %d", record.Partition,
					record.Offset, next[record.Partition])
			}
			next[record.Partition]++
		}
	}
	return nil
}
