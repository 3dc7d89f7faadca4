// A franz-go member of a share group. tests/queues/workers.py says what a worker does and prints.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Whether an acknowledgement has failed since the last flush.
var failed atomic.Bool

func verb(record *kgo.Record) string {
	verbs := strings.Split(strings.Fields(string(record.Value))[1], ",")
	return verbs[min(int(record.DeliveryCount()), len(verbs))-1]
}

func tell(event string, record *kgo.Record) {
	fmt.Println("worker", event, strings.Fields(string(record.Value))[0], record.DeliveryCount(),
		time.Now().UnixMicro())
}

func work(client *kgo.Client, records []*kgo.Record, long time.Duration) {
	verbs := map[string]bool{}
	for _, record := range records {
		tell("got", record)
		verbs[verb(record)] = true
	}
	if verbs["stall"] {
		time.Sleep(long)
	}
	for i := 0; verbs["renew"] && i < 10; i++ {
		client.MarkAcks(kgo.AckRenew, records...)
		if client.FlushAcks(context.Background()) != nil {
			break
		}
		time.Sleep(long / 10)
	}
	failed.Store(false)
	for _, record := range records {
		switch verb(record) {
		case "release":
			record.Ack(kgo.AckRelease)
		case "reject":
			record.Ack(kgo.AckReject)
		default:
			record.Ack(kgo.AckAccept)
		}
	}
	confirmed := client.FlushAcks(context.Background()) == nil && !failed.Load()
	for _, record := range records {
		if confirmed {
			tell(verb(record), record)
		} else {
			tell("refused", record)
		}
	}
}

func run() error {
	long, err := time.ParseDuration(os.Args[4] + "ms")
	if err != nil {
		return err
	}
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(os.Args[1], ",")...),
		kgo.ClientID("go"), kgo.ShareGroup(os.Args[2]), kgo.ConsumeTopics(os.Args[3]),
		kgo.FetchMaxWait(200 * time.Millisecond), kgo.MetadataMinAge(200 * time.Millisecond),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, result := range results {
				if result.Err != nil {
					failed.Store(true)
				}
			}
		})}
	if len(os.Args) > 5 {
		limit, err := strconv.ParseInt(os.Args[5], 10, 32)
		if err != nil {
			return err
		}
		options = append(options, kgo.ShareMaxRecords(int32(limit)), kgo.ShareMaxRecordsStrict())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	running, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		_, _ = io.Copy(io.Discard, os.Stdin)
	}()
	for running.Err() == nil {
		fetches := client.PollFetches(running)
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Println(err) })
		work(client, fetches.Records(), long)
	}
	return nil
}

func main() {
	if err := run(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}
