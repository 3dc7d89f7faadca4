// The workers of tests/bench/ordered_queues: clients of franz-go that take a time for each record.
//
// It prints the line "begin" when it begins to measure, and then one JSON object.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	warmUp  = time.Second
	joinMax = time.Minute
)

var (
	brokers   = flag.String("brokers", "127.0.0.1:9092", "the first broker")
	topic     = flag.String("topic", "", "a topic that exists")
	group     = flag.String("group", "", "a share group")
	consumers = flag.Bool("consumers", false, "the group is a consumer group")
	workers   = flag.Int("workers", 32, "members of the group")
	take      = flag.Int("take", 10, "records that a member acquires at once; 0 for whole batches")
	work      = flag.Duration("work", 10*time.Millisecond, "for each record")
	fail      = flag.Bool("fail", false, "release every record")
	duration  = flag.Duration("for", 4*time.Second, "how long to measure")
	rate      = flag.Int("rate", 0, "records a second to write meanwhile")
	delay     = flag.Duration("delay", 0, "the group's delay: measure how late records come")
)

type tally struct {
	fetching                            atomic.Int64 // members that have sent a fetch
	finished, deliveredBytes, readBytes atomic.Int64
	lock                                sync.Mutex
	lateness                            []time.Duration
}

// The hooks of one member.
type wire struct {
	tally *tally
	first sync.Once
}

func isFetch(key int16) bool { return key == kmsg.ShareFetch.Int16() || key == kmsg.Fetch.Int16() }

func (w *wire) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if isFetch(key) {
		w.first.Do(func() { w.tally.fetching.Add(1) })
	}
}

func (w *wire) OnBrokerRead(_ kgo.BrokerMetadata, key int16, size int, _, _ time.Duration, _ error) {
	if isFetch(key) {
		w.tally.readBytes.Add(int64(size))
	}
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (t *tally) receive(records []*kgo.Record) {
	now := time.Now()
	t.lock.Lock()
	defer t.lock.Unlock()
	for _, record := range records {
		t.deliveredBytes.Add(int64(len(record.Key) + len(record.Value)))
		if *delay > 0 {
			t.lateness = append(t.lateness, now.Sub(record.Timestamp.Add(*delay)))
		}
	}
}

func member(t *tally) {
	options := []kgo.Opt{kgo.SeedBrokers(*brokers), kgo.ConsumeTopics(*topic),
		kgo.WithHooks(&wire{tally: t}), kgo.FetchMaxWait(500 * time.Millisecond)}
	switch {
	case *consumers:
		options = append(options, kgo.ConsumerGroup(*group))
	case *take > 0:
		options = append(options, kgo.ShareGroup(*group), kgo.ShareMaxRecords(int32(*take)),
			kgo.ShareMaxRecordsStrict())
	default:
		options = append(options, kgo.ShareGroup(*group))
	}
	client, err := kgo.NewClient(options...)
	must(err)
	verdict := kgo.AckAccept
	if *fail {
		verdict = kgo.AckRelease
	}
	for {
		fetches := client.PollFetches(context.Background())
		must(fetches.Err())
		records := fetches.Records()
		t.receive(records)
		// By deadlines, so that sleeps that last too long do not add up.
		done := time.Now()
		for _, record := range records {
			done = done.Add(*work)
			time.Sleep(time.Until(done))
			if !*consumers {
				record.Ack(verdict)
			}
			t.finished.Add(1)
		}
	}
}

func write() {
	client, err := kgo.NewClient(kgo.SeedBrokers(*brokers), kgo.DefaultProduceTopic(*topic))
	must(err)
	began := time.Now()
	for number := 0; ; number++ {
		time.Sleep(time.Until(began.Add(time.Duration(number) * time.Second / time.Duration(*rate))))
		client.Produce(context.Background(), kgo.KeyStringRecord(strconv.Itoa(number), "job"),
			func(_ *kgo.Record, err error) { must(err) })
	}
}

func main() {
	flag.Parse()
	var t tally
	wanted := int64(*workers)
	if *consumers {
		wanted = 1 // The others get no partition.
	}
	for range *workers {
		go member(&t)
	}
	for began := time.Now(); t.fetching.Load() < wanted; time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > joinMax {
			must(fmt.Errorf("only %d members fetch after %v", t.fetching.Load(), joinMax))
		}
	}
	if *rate > 0 {
		go write()
	}
	time.Sleep(warmUp)
	fmt.Println("begin")
	began, before := time.Now(), t.finished.Load()
	time.Sleep(*duration)
	result := map[string]float64{
		"rate":            float64(t.finished.Load()-before) / time.Since(began).Seconds(),
		"delivered_bytes": float64(t.deliveredBytes.Load()),
		"sent_bytes":      float64(t.readBytes.Load()),
	}
	t.lock.Lock()
	if slices.Sort(t.lateness); len(t.lateness) > 0 {
		early, _ := slices.BinarySearch(t.lateness, 0)
		result["early"] = float64(early)
		result["late_median_ms"] = t.lateness[len(t.lateness)/2].Seconds() * 1000
		result["late_p99_ms"] = t.lateness[len(t.lateness)*99/100].Seconds() * 1000
	}
	must(json.NewEncoder(os.Stdout).Encode(result))
}
