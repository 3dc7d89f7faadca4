// Many members of one group with the consumer protocol, for tests/bench/rows_groups.py. They read
// no records. Each heartbeats on a connection of its own as Java's consumer does: at the interval
// that it is told, and at once when its partitions have changed.
//
//	go-joins BOOTSTRAP GROUP TOPIC PARTITIONS MEMBERS
//
// It prints a line when the group has settled: each partition has one owner, and shares are even.
// For each line of its input one more member joins, and it prints the seconds until that again.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	rebalanceTimeoutMs = 300_000
	settleMax          = 2 * time.Minute
	retryPause         = 100 * time.Millisecond
	// Members begin within this time, so that their heartbeats are spread as in a group of some age.
	startSpread = time.Second
)

type group struct {
	bootstrap, name, topic string
	partitions             int

	lock   sync.Mutex
	owners map[int32]int // by partition: the member's number
	shares []int         // by member
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "FAIL", err)
	os.Exit(1)
}

func (g *group) own(member int, before, now []int32) {
	g.lock.Lock()
	defer g.lock.Unlock()
	for _, partition := range before {
		delete(g.owners, partition)
	}
	for _, partition := range now {
		if other, taken := g.owners[partition]; taken {
			fail(fmt.Errorf("members %d and %d both have partition %d", other, member, partition))
		}
		g.owners[partition] = member
	}
	g.shares[member] = len(now)
}

func (g *group) settled() bool {
	g.lock.Lock()
	defer g.lock.Unlock()
	least := g.partitions / len(g.shares)
	for _, share := range g.shares {
		if share < least || share > least+1 {
			return false
		}
	}
	return len(g.owners) == g.partitions
}

func (g *group) waitUntilSettled(since time.Time) {
	for !g.settled() {
		if time.Since(since) > settleMax {
			fail(errors.New("the group does not settle"))
		}
		time.Sleep(5 * time.Millisecond)
	}
	fmt.Println(time.Since(since).Seconds())
}

func (g *group) live(number int, delay time.Duration) {
	client, err := kgo.NewClient(kgo.SeedBrokers(g.bootstrap), kgo.DisableClientMetrics())
	if err != nil {
		fail(err)
	}
	time.Sleep(delay)
	var epoch int32
	var owned []int32
	topics := []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	saysAll, changed := true, false
	for {
		request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		request.Group, request.MemberID, request.MemberEpoch = g.name, strconv.Itoa(number), epoch
		if saysAll {
			request.RebalanceTimeoutMillis = rebalanceTimeoutMs
			request.SubscribedTopicNames = []string{g.topic}
		}
		if saysAll || changed {
			request.Topics = topics
		}
		response, err := request.RequestWith(context.Background(), client)
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		if saysAll = err != nil; saysAll {
			if !kerr.IsRetriable(err) {
				fail(err)
			}
			time.Sleep(retryPause)
			continue
		}
		epoch = response.MemberEpoch
		if changed = response.Assignment != nil; !changed {
			time.Sleep(time.Duration(response.HeartbeatIntervalMillis) * time.Millisecond)
			continue
		}
		before := owned
		owned, topics = nil, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		for _, topic := range response.Assignment.Topics {
			owned = topic.Partitions
			topics = append(topics,
				kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: topic.TopicID, Partitions: owned})
		}
		g.own(number, before, owned)
	}
}

func (g *group) add(delay time.Duration) {
	g.lock.Lock()
	defer g.lock.Unlock()
	g.shares = append(g.shares, 0)
	go g.live(len(g.shares)-1, delay)
}

func main() {
	if len(os.Args) != 6 {
		fail(errors.New("usage: go-joins BOOTSTRAP GROUP TOPIC PARTITIONS MEMBERS"))
	}
	partitions, badPartitions := strconv.Atoi(os.Args[4])
	members, badMembers := strconv.Atoi(os.Args[5])
	if err := errors.Join(badPartitions, badMembers); err != nil {
		fail(err)
	}
	g := &group{bootstrap: os.Args[1], name: os.Args[2], topic: os.Args[3], partitions: partitions,
		owners: map[int32]int{}}
	began := time.Now()
	for range members {
		g.add(rand.N(startSpread))
	}
	g.waitUntilSettled(began)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		began = time.Now()
		g.add(0)
		g.waitUntilSettled(began)
	}
}
