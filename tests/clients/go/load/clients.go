// The clients of a load, and what they send.
package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// More than a batch holds, so that no codec finds a whole value twice.
const documents = 1 << 14

// Java's retry.backoff.ms.
const javaBackoff = 100 * time.Millisecond

var codecs = map[string]kgo.CompressionCodec{
	"": kgo.NoCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func (s settings) client(options ...kgo.Opt) (*kgo.Client, error) {
	if s.trusted != "" {
		text, err := os.ReadFile(s.trusted)
		if err != nil {
			return nil, err
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(text)
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: roots}))
	}
	// franz-go repeats a refused batch only after new metadata, which by default it fetches at
	// most every 5 s. That wait would be the p99 of Kafka's transactions.
	return kgo.NewClient(append(options, kgo.SeedBrokers(s.brokers), kgo.MetadataMinAge(javaBackoff),
		kgo.RetryBackoffFn(func(int) time.Duration { return javaBackoff }))...)
}

func (s settings) producer(more ...kgo.Opt) (*kgo.Client, error) {
	codec, known := codecs[s.codec]
	if !known {
		return nil, fmt.Errorf("-json takes lz4 or zstd, not %q", s.codec)
	}
	return s.client(append(more, kgo.DefaultProduceTopic(s.topic),
		kgo.ProducerBatchCompression(codec),
		kgo.BrokerMaxWriteBytes(int32(s.requestBytes)),
		kgo.ProducerBatchMaxBytes(int32(s.batchBytes)), kgo.MaxBufferedRecords(bufferedRecords),
		kgo.ProducerLinger(time.Duration(s.linger)*time.Millisecond))...)
}

// A consumer of all that is written after this call. One that looks for the end by itself would
// miss the first records.
func (s settings) readerAtEnd(ctx context.Context, asker *kgo.Client, more ...kgo.Opt) (*kgo.Client, error) {
	ends, err := kadm.NewClient(asker).ListEndOffsets(ctx, s.topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return nil, err
	}
	starts := map[int32]kgo.Offset{}
	ends.Each(func(end kadm.ListedOffset) { starts[end.Partition] = kgo.NewOffset().At(end.Offset) })
	return s.client(append(more, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{s.topic: starts}))...)
}

// A hook that counts a client's Fetch requests.
type fetchCounter struct{ atomic.Int64 }

func (count *fetchCounter) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == kmsg.Fetch.Int16() {
		count.Add(1)
	}
}

func (s settings) value() []byte {
	value := make([]byte, s.size)
	_, _ = rand.Read(value)
	return value
}

func (s settings) key(number int) []byte {
	if !s.keyed {
		return nil
	}
	return binary.BigEndian.AppendUint64(nil, uint64(number))
}

func (s settings) values() [][]byte {
	if s.codec == "" {
		return [][]byte{s.value()}
	}
	words := strings.Fields("card declined retry mobile refund basket voucher express gift north")
	draw := mathrand.New(mathrand.NewPCG(1, 2))
	values := make([][]byte, documents)
	for number := range values {
		text := fmt.Appendf(nil, `{"id":"%016x","account":%d,"amount":%.2f,"currency":"EUR",`+
			`"created_ms":%d,"note":"`, draw.Uint64(), draw.IntN(1e6), draw.Float64()*500,
			17e11+draw.IntN(1e6))
		for len(text) < s.size {
			text = fmt.Appendf(text, "%s ", words[draw.IntN(len(words))])
		}
		values[number] = append(text[:s.size-2], `"}`...)
	}
	return values
}
