// A copier of tests/cluster/test_transactions.py, with franz-go: copier BOOTSTRAP NAME CODEC.
package main

import (
	"context"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	bootstrap, name := strings.Split(os.Args[1], ","), os.Args[2]
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(bootstrap...), kgo.TransactionalID(name), kgo.ConsumerGroup(name),
		kgo.InstanceID(name), kgo.ConsumeTopics("input"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.MetadataMinAge(200*time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(codecs[os.Args[3]]))
	must(err)
	ctx := context.Background()
	// Ends what a predecessor left open: the group's offsets wait for that.
	_, _, err = session.Client().ProducerID(ctx)
	must(err)
	for round := 1; ; round++ {
		records := session.PollRecords(ctx, 100).Records()
		must(session.Begin())
		var copies []*kgo.Record
		for _, record := range records {
			number, err := strconv.Atoi(string(record.Key))
			must(err)
			for i := range 2 {
				copies = append(copies, &kgo.Record{Topic: name, Key: record.Key,
					Value: record.Value, Partition: int32((number + i) % 3)})
			}
		}
		delivered := session.ProduceSync(ctx, copies...).FirstErr() == nil
		_, err := session.End(ctx, kgo.TransactionEndTry(delivered && round%4 != 0))
		must(err)
	}
}
