package main

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// kcat (librdkafka) as a client of a stream: its lines are made and compared here. It sends to one
// partition at a time, cannot set timestamps, and delivers everything before it ends.
func (s *stream) kcatProduce(codec string) error {
	for partition := range s.partitions {
		if partition == s.partitions/2 {
			awaitEndOfInput()
		}
		kcat := exec.Command("kcat", "-b", s.bootstrap, "-P", "-t", s.topics[0],
			"-p", strconv.FormatInt(partition, 10), "-K", "\t", "-z", codec,
			"-X", "enable.idempotence=true", "-X", "linger.ms=20", "-X", "batch.num.messages=100000")
		kcat.Stdout, kcat.Stderr = os.Stdout, os.Stdout
		pipe, err := kcat.StdinPipe()
		if err != nil {
			return err
		}
		if err := kcat.Start(); err != nil {
			return err
		}
		lines := bufio.NewWriterSize(pipe, 1<<20)
		for seq := partition; seq < s.count; seq += s.partitions {
			lines.Write(strconv.AppendInt(lines.AvailableBuffer(), seq, 10))
			lines.WriteByte('\t')
			lines.Write(s.lines[seq%int64(len(s.lines))])
			lines.WriteByte('\n')
		}
		// A kcat that ended early fails below, with what it said.
		_ = lines.Flush()
		_ = pipe.Close()
		if err := kcat.Wait(); err != nil {
			return fmt.Errorf("kcat -P: %w", err)
		}
	}
	fmt.Printf("acked %d in %.3f s\n", s.count, time.Since(s.started).Seconds())
	return nil
}

// recordOf reads `partition offset timestamp key value`.
func recordOf(topic string, line []byte) (*kgo.Record, error) {
	parts := bytes.SplitN(line, []byte(" "), 5)
	if len(parts) != 5 {
		return nil, fmt.Errorf("kcat printed %q", line)
	}
	var numbers [3]int64
	for i := range numbers {
		number, err := strconv.ParseInt(string(parts[i]), 10, 64)
		if err != nil {
			return nil, fmt.Errorf("kcat printed %q: %w", line, err)
		}
		numbers[i] = number
	}
	return &kgo.Record{
		Topic: topic, Partition: int32(numbers[0]), Offset: numbers[1],
		Timestamp: time.UnixMilli(numbers[2]), Key: parts[3], Value: parts[4],
	}, nil
}

func (s *stream) kcatVerify() error {
	topic := s.topics[0]
	kcat := exec.Command("kcat", "-b", s.bootstrap, "-C", "-t", topic, "-o", "beginning", "-e", "-q",
		"-X", "check.crcs=true", "-f", "%p %o %T %k %s\n")
	kcat.Stderr = os.Stdout
	pipe, err := kcat.StdoutPipe()
	if err != nil {
		return err
	}
	if err := kcat.Start(); err != nil {
		return err
	}
	c := &comparison{stream: s, next: map[place]int64{}}
	lines := bufio.NewScanner(pipe)
	lines.Buffer(make([]byte, 1<<20), 1<<20)
	for lines.Scan() && c.mismatches < mismatchesMax {
		record, err := recordOf(topic, lines.Bytes())
		if err != nil {
			c.mismatch("%v", err)
			continue
		}
		c.compare(record)
		if c.seen%1000 == 0 {
			c.progress()
		}
	}
	if c.mismatches >= mismatchesMax {
		_ = kcat.Process.Kill()
	}
	for partition := range s.partitions {
		due := (s.count - partition + s.partitions - 1) / s.partitions
		if seen := c.next[place{topic, int32(partition)}]; seen != due {
			c.mismatch("%s-%d: %d records, expected %d", topic, partition, seen, due)
		}
	}
	if err := kcat.Wait(); err != nil || lines.Err() != nil || c.mismatches > 0 {
		return fmt.Errorf("%d mismatches, kcat -C: %v, its output: %v", c.mismatches, err, lines.Err())
	}
	fmt.Printf("compared %d in %.3f s\n", c.seen, time.Since(s.started).Seconds())
	return nil
}
