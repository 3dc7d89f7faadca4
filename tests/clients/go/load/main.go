// The loads of tests/bench/compare, made by franz-go: idempotent, acks=all.
//
//	go-load produce|latency|transactions -brokers HOST:PORT -topic TOPIC [options]
//	go-load beside -brokers HOST:PORT -topic TOPIC [options] COMMAND...
//
// It prints one JSON object, and fails at the first record that is not acknowledged.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// Enough for a full batch of 1 KiB records on each of 64 partitions.
	bufferedRecords = 1 << 16
	drainMax        = 2 * time.Minute
	// Connections and producer ids come about in it, so its latencies do not count.
	firstSecond = time.Second
)

type settings struct {
	brokers, topic, codec, trusted                 string
	size, records, rate, batchBytes, linger, count int
	requestBytes, consumers                        int
	seconds                                        float64
	keyed                                          bool
	command                                        []string
}

type result struct {
	Records    int                `json:"records"`
	Bytes      int                `json:"bytes"`
	Seconds    float64            `json:"seconds"`
	RecordRate float64            `json:"records_per_second"`
	ByteRate   float64            `json:"bytes_per_second"`
	Latency    map[string]float64 `json:"latency_ms,omitempty"`
	Fetches    int64              `json:"fetches,omitempty"`
}

var loads = map[string]func(context.Context, settings) (result, error){
	"produce": produce, "latency": latency, "transactions": transactions, "beside": beside,
}

func main() {
	var s settings
	flags := flag.NewFlagSet("go-load produce|latency|transactions|beside", flag.ExitOnError)
	flags.StringVar(&s.brokers, "brokers", "127.0.0.1:9092", "the first broker")
	flags.StringVar(&s.topic, "topic", "", "a topic that exists")
	flags.IntVar(&s.size, "size", 1024, "bytes of a value, at least 8")
	flags.Float64Var(&s.seconds, "seconds", 10, "how long")
	flags.IntVar(&s.records, "records", 0, "so many in place of a time, or in each transaction")
	flags.IntVar(&s.rate, "rate", 20000, "records a second, for latency")
	flags.IntVar(&s.batchBytes, "batch-bytes", 1000000, "the largest batch")
	flags.IntVar(&s.requestBytes, "request-bytes", 100<<20, "the largest request")
	flags.IntVar(&s.linger, "linger", 5, "in milliseconds")
	flags.IntVar(&s.count, "producers", 1, "for transactions and latency")
	flags.IntVar(&s.consumers, "consumers", 0, "for produce to an empty topic: each reads all")
	flags.StringVar(&s.codec, "json", "", "for produce: values are JSON, in lz4 or zstd")
	flags.StringVar(&s.trusted, "trusted", "", "a certificate in PEM: clients speak TLS")
	flags.BoolVar(&s.keyed, "keyed", false, "each record has a key of its own")
	if len(os.Args) < 2 || loads[os.Args[1]] == nil {
		flags.Usage()
		os.Exit(2)
	}
	_ = flags.Parse(os.Args[2:])
	s.command = flags.Args()
	// The client shares the cores with the broker.
	debug.SetGCPercent(400)
	ctx, cancel := context.WithTimeout(context.Background(), s.duration()+drainMax)
	defer cancel()
	done, err := loads[os.Args[1]](ctx, s)
	check(err)
	done.Bytes = done.Records * s.size
	done.RecordRate = float64(done.Records) / done.Seconds
	done.ByteRate = float64(done.Bytes) / done.Seconds
	check(json.NewEncoder(os.Stdout).Encode(done))
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "FAIL", err)
		os.Exit(1)
	}
}

func (s settings) duration() time.Duration { return time.Duration(s.seconds * float64(time.Second)) }

func acknowledged(_ *kgo.Record, err error) { check(err) }

func percentiles(times []time.Duration) map[string]float64 {
	if len(times) == 0 {
		check(errors.New("the load is too short to give a latency"))
	}
	slices.Sort(times)
	at := func(share float64) float64 { return times[int(share*float64(len(times)))].Seconds() * 1000 }
	return map[string]float64{"p50": at(0.5), "p99": at(0.99), "p99.9": at(0.999)}
}

// Reads the topic from its start. The result waits until so many records have been read.
func consume(ctx context.Context, s settings) func(records int) {
	reader, err := s.client(kgo.ConsumeTopics(s.topic))
	check(err)
	var read atomic.Int64
	go func() {
		for {
			fetches := reader.PollFetches(ctx)
			if errors.Is(ctx.Err(), context.Canceled) {
				return
			}
			check(fetches.Err())
			read.Add(int64(fetches.NumRecords()))
		}
	}()
	return func(records int) {
		for read.Load() < int64(records) {
			time.Sleep(time.Millisecond)
		}
	}
}

// As fast as the broker acknowledges. The time ends when each consumer has all records.
func produce(ctx context.Context, s settings) (result, error) {
	client, err := s.producer()
	if err != nil {
		return result{}, err
	}
	defer client.Close()
	var consumers []func(int)
	for range s.consumers {
		consumers = append(consumers, consume(ctx, s))
	}
	values, began, sent := s.values(), time.Now(), 0
	for now := began; sent < s.records || s.records == 0 && now.Sub(began) < s.duration(); sent++ {
		value := values[sent%len(values)]
		client.Produce(ctx, &kgo.Record{Key: s.key(sent), Value: value, Timestamp: now}, acknowledged)
		if sent%256 == 0 {
			now = time.Now()
		}
	}
	err = client.Flush(ctx)
	for _, await := range consumers {
		await(sent)
	}
	return result{Records: sent, Seconds: time.Since(began).Seconds()}, err
}

// From the time at which a record is due until a consumer has it, so a stall counts for every
// record that it delays.
func latency(ctx context.Context, s settings) (result, error) {
	var writers []*kgo.Client
	for range s.count {
		writer, err := s.producer()
		if err != nil {
			return result{}, err
		}
		defer writer.Close()
		writers = append(writers, writer)
	}
	var sent fetchCounter
	reader, err := s.readerAtEnd(ctx, writers[0], kgo.WithHooks(&sent))
	if err != nil {
		return result{}, err
	}
	defer reader.Close()
	total, began := int((s.seconds+firstSecond.Seconds())*float64(s.rate)), time.Now()
	go func() {
		value := s.value()
		for number := range total {
			due := time.Duration(number) * time.Second / time.Duration(s.rate)
			time.Sleep(due - time.Since(began))
			binary.BigEndian.PutUint64(value, uint64(due))
			record := &kgo.Record{Key: s.key(number), Value: slices.Clone(value)}
			writers[number%s.count].Produce(ctx, record, acknowledged)
		}
	}()
	var times []time.Duration
	for read := 0; read < total; {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return result{}, fmt.Errorf("after %d of %d records: %w", read, total, err)
		}
		now := time.Since(began)
		for each := fetches.RecordIter(); !each.Done(); read++ {
			if due := time.Duration(binary.BigEndian.Uint64(each.Next().Value)); due >= firstSecond {
				times = append(times, now-due)
			}
		}
	}
	done := result{Records: total, Seconds: time.Since(began).Seconds(), Latency: percentiles(times),
		Fetches: sent.Load()}
	for _, writer := range writers {
		check(writer.Flush(ctx))
	}
	return done, nil
}

// Writes at a rate while a command runs. The time is the command's, and a latency lasts from when
// a record is due until its acknowledgement.
func beside(ctx context.Context, s settings) (result, error) {
	if len(s.command) == 0 {
		return result{}, errors.New("beside needs a command after its options")
	}
	writer, err := s.producer()
	if err != nil {
		return result{}, err
	}
	defer writer.Close()
	value, began, sent := s.value(), time.Now(), 0
	var end atomic.Int64
	time.AfterFunc(firstSecond, func() {
		command := exec.CommandContext(ctx, s.command[0], s.command[1:]...)
		command.Stderr = os.Stderr
		check(command.Run())
		end.Store(int64(time.Since(began)))
	})
	var times []time.Duration // franz-go calls back one record at a time
	for ; ; sent++ {
		due := time.Duration(sent) * time.Second / time.Duration(s.rate)
		if ended := time.Duration(end.Load()); ended > 0 && due > ended {
			check(writer.Flush(ctx))
			seconds := (ended - firstSecond).Seconds()
			return result{Records: sent, Seconds: seconds, Latency: percentiles(times)}, nil
		}
		time.Sleep(due - time.Since(began))
		record := &kgo.Record{Key: s.key(sent), Value: value}
		writer.Produce(ctx, record, func(_ *kgo.Record, err error) {
			check(err)
			if due >= firstSecond {
				times = append(times, time.Since(began)-due)
			}
		})
	}
}

// Each producer commits one transaction after another, with records for all partitions in turn.
func transactions(ctx context.Context, s settings) (result, error) {
	var ready, ended sync.WaitGroup
	ready.Add(s.count)
	begin := make(chan time.Time)
	times := make([][]time.Duration, s.count)
	for number := range s.count {
		client, err := s.producer(kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
			kgo.TransactionalID(fmt.Sprintf("load-%d", number)))
		if err != nil {
			return result{}, err
		}
		defer client.Close()
		ended.Go(func() {
			_, _, err := client.ProducerID(ctx)
			check(err)
			ready.Done()
			for began := <-begin; time.Since(began) < s.duration(); {
				times[number] = append(times[number], transact(ctx, s, client))
			}
		})
	}
	ready.Wait()
	began := time.Now()
	for range s.count {
		begin <- began
	}
	ended.Wait()
	all := slices.Concat(times...)
	return result{Records: len(all) * s.records, Seconds: time.Since(began).Seconds(),
		Latency: percentiles(all)}, nil
}

func transact(ctx context.Context, s settings, client *kgo.Client) time.Duration {
	began, value := time.Now(), s.value()
	check(client.BeginTransaction())
	for range s.records {
		client.Produce(ctx, &kgo.Record{Value: value}, acknowledged)
	}
	check(client.Flush(ctx))
	check(client.EndTransaction(ctx, kgo.TryCommit))
	return time.Since(began)
}
