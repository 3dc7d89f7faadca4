// Three Go clients through the matrix, whose checks tests/clients/README.md describes:
// go-matrix franz-go|sarama|kafka-go BOOTSTRAP. A client is one file; what they share is here.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	firstMillis     = 1_700_000_000_000
	recordCount     = 1000
	partitionCount  = 4
	checkSecondsMax = 60
	sessionTimeout  = 10 * time.Second
	pollTime        = 50 * time.Millisecond
	stillTime       = time.Second
)

// record is number n of a topic: its partition is n % partitions, all else follows from n too.
type record struct {
	partition  int32
	offset     int64
	key, value string
	millis     int64
}

type memberOptions struct {
	group, topic, name    string
	isStatic, cooperative bool
}

// client is what the checks need of a library.
type client interface {
	create(ctx context.Context, topic string, partitions int) error
	produce(ctx context.Context, topic, codec string, records []record) error
	// read takes records from that time on, or from the beginning at 0.
	read(ctx context.Context, topic string, partition int32, since int64, count int) ([]record, error)
	join(options memberOptions) (member, error)
	// assignments gives the partitions of each member by its name, none while the group rebalances.
	assignments(ctx context.Context, group string) (map[string][]int32, error)
	topics(ctx context.Context) ([]string, error)
	groups(ctx context.Context) ([]string, error)
	partitions(ctx context.Context, topic string) (int, error)
	config(ctx context.Context, topic, key string) (string, error)
	setConfig(ctx context.Context, topic, key, value string) error
	remove(ctx context.Context, topic string) error
}

type member interface {
	next(ctx context.Context, atMost int) ([]record, error) // none when the time is up
	commit(ctx context.Context) error                       // all that next gave
	lost() int                                              // partitions taken from it so far
	leave()
}

// absent is the reason why a library cannot do a check at all.
type absent string

func (reason absent) Error() string { return string(reason) }

type check struct {
	name string
	run  func(context.Context, client) error
}

type library struct {
	path string
	make func(bootstrap string) (client, error)
}

func main() {
	libraries := map[string]library{
		"franz-go": {"github.com/twmb/franz-go", newFranz},
		"sarama":   {"github.com/IBM/sarama", newSarama},
		"kafka-go": {"github.com/segmentio/kafka-go", newKafkaGo},
	}
	if len(os.Args) != 3 || libraries[os.Args[1]].make == nil {
		fmt.Fprintln(os.Stderr, "usage: go-matrix franz-go|sarama|kafka-go BOOTSTRAP")
		os.Exit(2)
	}
	chosen := libraries[os.Args[1]]
	build, _ := debug.ReadBuildInfo()
	for _, module := range build.Deps {
		if module.Path == chosen.path {
			fmt.Println("version", strings.TrimPrefix(module.Version, "v"))
		}
	}
	c, err := chosen.make(os.Args[2])
	if err != nil {
		fmt.Fprintln(os.Stderr, "no client:", err)
		os.Exit(1)
	}
	checks := []check{{"create", create}}
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		checks = append(checks, check{codec, func(ctx context.Context, c client) error {
			return roundTrip(ctx, c, codec)
		}})
	}
	checks = append(checks, check{"group", group}, check{"static", static},
		check{"cooperative", cooperative}, check{"resume", resume}, check{"time", seekTime},
		check{"list", list}, check{"describe", describe}, check{"alter", alter},
		check{"delete", remove})
	runAll(c, checks)
}

func runAll(c client, checks []check) {
	for _, check := range checks {
		ctx, cancel := context.WithTimeout(context.Background(), checkSecondsMax*time.Second)
		err := check.run(ctx, c)
		cancel()
		var reason absent
		switch {
		case err == nil:
			fmt.Println("ok", check.name)
		case errors.As(err, &reason):
			fmt.Printf("none %s: %s\n", check.name, reason)
		default:
			fmt.Printf("FAIL %s: %s\n", check.name, strings.ReplaceAll(err.Error(), "\n", "; "))
		}
	}
}

// batch is count records from number first on.
func batch(first, count, partitions int) []record {
	records := make([]record, count)
	for i := range records {
		n := first + i
		records[i] = record{
			partition: int32(n % partitions), offset: int64(n / partitions), key: strconv.Itoa(n),
			value: strings.Repeat(fmt.Sprintf("record %d ", n), 20), millis: firstMillis + int64(n),
		}
	}
	return records
}

// same fails unless each record came once and as it was sent; of several partitions in any order.
func same(got, sent []record) error {
	got = slices.Clone(got)
	slices.SortStableFunc(got, func(a, b record) int { return int(a.millis - b.millis) })
	for i := range min(len(got), len(sent)) {
		if got[i] != sent[i] {
			return fmt.Errorf("got %+v, expected %+v", got[i], sent[i])
		}
	}
	if len(got) != len(sent) {
		return fmt.Errorf("%d records, expected %d", len(got), len(sent))
	}
	return nil
}

// settled looks once at a single node. In a cluster the next request may reach a node that has not
// yet read the change from the metadata log, so there it looks until the check's time is over.
func settled(ctx context.Context, look func() error) error {
	for {
		err := look()
		if err == nil || os.Getenv("MATRIX_CLUSTER") == "" || ctx.Err() != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func create(ctx context.Context, c client) error {
	if err := c.create(ctx, "create", 3); err != nil {
		return err
	}
	return settled(ctx, func() error { return hasPartitions(ctx, c, "create", 3) })
}

func hasPartitions(ctx context.Context, c client, topic string, expected int) error {
	count, err := c.partitions(ctx, topic)
	if err == nil && count != expected {
		err = fmt.Errorf("%s has %d partitions, expected %d", topic, count, expected)
	}
	return err
}

func hasConfig(ctx context.Context, c client, topic, key, expected string) error {
	value, err := c.config(ctx, topic, key)
	if err == nil && value != expected {
		err = fmt.Errorf("%s has %s=%s, expected %s", topic, key, value, expected)
	}
	return err
}

func roundTrip(ctx context.Context, c client, codec string) error {
	sent := batch(0, recordCount, partitionCount)
	if err := c.create(ctx, codec, partitionCount); err != nil {
		return err
	}
	if err := c.produce(ctx, codec, codec, sent); err != nil {
		return err
	}
	var all []record
	for partition := range int32(partitionCount) {
		got, err := c.read(ctx, codec, partition, 0, recordCount/partitionCount)
		if err != nil {
			return err
		}
		all = append(all, got...)
	}
	return same(all, sent)
}

// gather takes so many records from the members together.
func gather(ctx context.Context, count int, members ...member) ([]record, error) {
	var all []record
	for len(all) < count {
		for _, each := range members {
			soon, cancel := context.WithTimeout(ctx, pollTime)
			got, err := each.next(soon, count-len(all))
			cancel()
			if err != nil {
				return nil, err
			}
			all = append(all, got...)
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("%d of %d records within %d s", len(all), count, checkSecondsMax)
		}
	}
	return all, nil
}

// pair is a group of two; the second member joins when the first has all partitions.
type pair struct {
	memberOptions
	one, two member
	owned    map[string][]int32
}

func (p *pair) join(c client, name string) (member, error) {
	p.name = name
	return c.join(p.memberOptions)
}

func (p *pair) start(ctx context.Context, c client) error {
	err := c.create(ctx, p.topic, partitionCount)
	if err != nil {
		return err
	}
	if p.one, err = p.join(c, "one"); err != nil {
		return err
	}
	if _, err = p.share(ctx, c, partitionCount); err != nil {
		return err
	}
	if p.two, err = p.join(c, "two"); err != nil {
		return err
	}
	p.owned, err = p.share(ctx, c, partitionCount/2)
	return err
}

// share waits until each partition has one owner and the first member so many of them. Some
// libraries rebalance only while they are polled; there is nothing to read yet.
func (p *pair) share(ctx context.Context, c client, first int) (map[string][]int32, error) {
	for {
		owned, err := c.assignments(ctx, p.group)
		if err != nil {
			return nil, err
		}
		all := slices.Concat(owned["one"], owned["two"])
		slices.Sort(all)
		if len(owned["one"]) == first && slices.Equal(all, []int32{0, 1, 2, 3}) {
			return owned, nil
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("the members do not share the partitions: %v", owned)
		}
		for _, each := range p.members() {
			soon, cancel := context.WithTimeout(ctx, pollTime)
			got, err := each.next(soon, 1)
			cancel()
			if err == nil {
				err = same(got, nil)
			}
			if err != nil {
				return nil, err
			}
		}
	}
}

func (p *pair) members() []member {
	return slices.DeleteFunc([]member{p.one, p.two}, func(m member) bool { return m == nil })
}

func rebalance(ctx context.Context, c client, options memberOptions, between func(*pair) error) error {
	p := &pair{memberOptions: options}
	defer func() {
		for _, each := range p.members() {
			each.leave()
		}
	}()
	if err := p.start(ctx, c); err != nil {
		return err
	}
	if err := between(p); err != nil {
		return err
	}
	sent := batch(0, recordCount, partitionCount)
	if err := c.produce(ctx, p.topic, "none", sent); err != nil {
		return err
	}
	got, err := gather(ctx, recordCount, p.one, p.two)
	if err != nil {
		return err
	}
	return same(got, sent)
}

func group(ctx context.Context, c client) error {
	return rebalance(ctx, c, memberOptions{group: "group", topic: "group"},
		func(*pair) error { return nil })
}

// static: a member that comes back under its name has its partitions, and the other one keeps its.
func static(ctx context.Context, c client) error {
	options := memberOptions{group: "static", topic: "static", isStatic: true}
	return rebalance(ctx, c, options, func(p *pair) error {
		lost := p.two.lost()
		p.one.leave()
		var err error
		if p.one, err = p.join(c, "one"); err != nil {
			return err
		}
		// Several heartbeats, in which nothing may move.
		time.Sleep(stillTime)
		owned, err := p.share(ctx, c, partitionCount/2)
		if err != nil {
			return err
		}
		if !slices.Equal(owned["one"], p.owned["one"]) || p.two.lost() != lost {
			return fmt.Errorf("a member came back: partitions were %v and are %v, %d were taken",
				p.owned, owned, p.two.lost()-lost)
		}
		return nil
	})
}

// cooperative: the first member loses what the second one gets, and no more.
func cooperative(ctx context.Context, c client) error {
	options := memberOptions{group: "cooperative", topic: "cooperative", cooperative: true}
	return rebalance(ctx, c, options, func(p *pair) error {
		if lost := p.one.lost(); lost != partitionCount/2 {
			return fmt.Errorf("%d partitions were taken from the first member, expected %d", lost,
				partitionCount/2)
		}
		return nil
	})
}

// killed has the frame kill -9 the node and start it again.
func killed() error {
	fmt.Println("KILL")
	if _, err := bufio.NewReader(os.Stdin).ReadString('\n'); err != nil {
		return fmt.Errorf("waiting for the node: %w", err)
	}
	return nil
}

func resume(ctx context.Context, c client) error {
	const committed, afterKill = 400, 100
	sent := batch(0, recordCount+afterKill, 1)
	options := memberOptions{group: "resume", topic: "resume", name: "one"}
	if err := c.create(ctx, options.topic, 1); err != nil {
		return err
	}
	if err := c.produce(ctx, options.topic, "none", sent[:recordCount]); err != nil {
		return err
	}
	one, err := c.join(options)
	if err != nil {
		return err
	}
	defer func() { one.leave() }()
	if _, err := gather(ctx, committed, one); err != nil {
		return err
	}
	if err := one.commit(ctx); err != nil {
		return err
	}
	if err := killed(); err != nil {
		return err
	}
	if err := c.produce(ctx, options.topic, "none", sent[recordCount:]); err != nil {
		return err
	}
	// The member goes on too; what it reads and does not commit comes again to the next one.
	for last := int64(0); last < recordCount+afterKill-1; {
		got, err := gather(ctx, 1, one)
		if err != nil {
			return err
		}
		last = got[0].offset
	}
	one.leave()
	if one, err = c.join(options); err != nil {
		return err
	}
	got, err := gather(ctx, len(sent)-committed, one)
	if err != nil {
		return err
	}
	return same(got, sent[committed:])
}

func seekTime(ctx context.Context, c client) error {
	const wanted = recordCount / 2
	got, err := c.read(ctx, "none", 0, firstMillis+wanted-1, 1)
	if err != nil {
		return err
	}
	return same(got[:1], batch(wanted, 1, partitionCount))
}

func list(ctx context.Context, c client) error {
	topics, err := c.topics(ctx)
	if err != nil {
		return err
	}
	groups, err := c.groups(ctx)
	if err != nil {
		return err
	}
	if !slices.Contains(topics, "create") || !slices.Contains(topics, "none") ||
		!slices.Contains(groups, "group") || !slices.Contains(groups, "resume") {
		return fmt.Errorf("topics %v, groups %v", topics, groups)
	}
	return nil
}

func describe(ctx context.Context, c client) error {
	if err := hasPartitions(ctx, c, "none", partitionCount); err != nil {
		return err
	}
	return hasConfig(ctx, c, "none", "cleanup.policy", "delete")
}

func alter(ctx context.Context, c client) error {
	if err := c.setConfig(ctx, "create", "retention.ms", "3600000"); err != nil {
		return err
	}
	return settled(ctx, func() error { return hasConfig(ctx, c, "create", "retention.ms", "3600000") })
}

func remove(ctx context.Context, c client) error {
	if err := c.remove(ctx, "create"); err != nil {
		return err
	}
	return settled(ctx, func() error {
		topics, err := c.topics(ctx)
		if err == nil && slices.Contains(topics, "create") {
			err = errors.New("the topic is still listed")
		}
		return err
	})
}
