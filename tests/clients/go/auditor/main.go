// Copies the entries of tests/links/bank.py into statements, exactly once: auditor BOOTSTRAP.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(os.Args[1]), kgo.TransactionalID("auditor"), kgo.ConsumerGroup("auditor"),
		kgo.ConsumeTopics("entries"), kgo.DefaultProduceTopic("statements"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond),
		kgo.SessionTimeout(10*time.Second),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, nil)))
	must(err)
	ctx := context.Background()
	for {
		fetches := session.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		var copies []*kgo.Record
		for _, record := range fetches.Records() {
			copies = append(copies, &kgo.Record{Key: record.Key, Value: record.Value})
		}
		if len(copies) == 0 {
			continue
		}
		must(session.Begin())
		failure := session.ProduceSync(ctx, copies...).FirstErr()
		committed, err := session.End(ctx, failure == nil)
		if committed {
			fmt.Println("wrote", time.Now().UnixMilli())
		} else {
			fmt.Println("aborts after", failure, err)
		}
		// The client stays in a transaction that it could not end while no region responded.
		for err != nil {
			log.Print(err)
			time.Sleep(200 * time.Millisecond)
			_, err = session.End(ctx, kgo.TryAbort)
		}
	}
}
