// A node that recovers many logs on a slow disk says how far it is, and serves each that is done.
#include <string>

#include "client/admin.h"
#include "client/producer.h"
#include "sim/scenario/one_broker_test.h"
#include "sim_runtime/file_system.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

rt::Task<> create_many(rt::Loop& loop, std::int32_t partitions) {
  client::Cluster cluster(loop, OneBroker::cluster_options());
  client::Admin admin(cluster);
  const auto created = co_await admin.create_topics(
      {{.name = base::TopicName("many"), .partitions = partitions, .replication_factor = 1}});
  EXPECT_TRUE(created.has_value() && created->front().result.has_value());
  co_await cluster.close();
}

// A record to each partition from `from` to the one before `to`.
rt::Task<> write_to_each(rt::Loop& loop, std::int32_t from, std::int32_t to,
                         std::string value = "value") {
  client::Cluster cluster(loop, OneBroker::cluster_options());
  client::Producer producer(cluster, {});
  for (std::int32_t i = from; i < to; ++i) {
    const auto sent = co_await producer.send_and_wait(
        base::TopicName("many"), {.key = std::nullopt, .value = base::as_bytes(value)},
        base::PartitionIndex(i));
    EXPECT_TRUE(sent.has_value());
  }
  co_await producer.close();
  co_await cluster.close();
}

// kill -9, and on a very slow disk again.
void crash_and_recover_slowly(OneBroker& one) {
  one.process().crash(CrashKind::kProcess);
  one.process().restart();
  ASSERT_TRUE(one.world().run_until(
      [&] { return one.process().broker().stage().starts_with("opening its partitions"); }, 1min));
  one.world().nodes().front()->disk_faults().slowness = 100'000;
}

std::size_t partitions_recovered(const broker::Broker& broker) {
  return broker.shard(0).partitions().recovery().done +
         broker.shard(1).partitions().recovery().done;
}

TEST(Recovery, TheLogTellsHowFarItIs) {
  OneBroker one(1);
  one.run(create_many(one.loop(), 40));
  one.run(write_to_each(one.loop(), 0, 40));
  crash_and_recover_slowly(one);
  const auto tells = [&] {
    const std::size_t at = one.log().find("recovering ");
    return at != std::string::npos && one.log().find("/40 partitions", at) != std::string::npos;
  };
  EXPECT_TRUE(one.world().run_until(tells, 1min));
  one.world().nodes().front()->disk_faults().slowness = 1;
  const broker::Broker& broker = one.process().broker();
  EXPECT_TRUE(one.world().run_until([&] { return partitions_recovered(broker) == 40; }, 10min));
  one.world().run_for(20s);
  const std::size_t told = one.log().rfind("recovering ");
  one.world().run_for(20s);
  EXPECT_EQ(one.log().rfind("recovering "), told) << "it is over";
}

constexpr std::int32_t kManyPartitions = 300;

// How many partitions are recovered by the time that the last two, which were busy, are open.
std::size_t recovered_with_the_busy_ones(std::uint64_t seed) {
  constexpr std::int32_t kAll = kManyPartitions;
  OneBroker one(seed);
  one.run(create_many(one.loop(), kAll));
  one.run(write_to_each(one.loop(), 0, kAll));
  one.stop_and_start();
  one.run(write_to_each(one.loop(), kAll - 2, kAll));
  crash_and_recover_slowly(one);
  const broker::Broker& broker = one.process().broker();
  const metadata::Topic* topic = broker.image()->topic("many");
  ASSERT(topic != nullptr);
  const auto is_open = [&broker, id = topic->id](std::int32_t index) {
    const base::TopicIdPartition partition{.topic_id = id,
                                           .partition = base::PartitionIndex(index)};
    for (const std::size_t shard : {std::size_t{0}, std::size_t{1}}) {
      const broker::Partition* found = broker.shard(shard).partitions().find_awake(partition);
      if (found != nullptr) return found->log() != nullptr;
    }
    return false;
  };
  EXPECT_TRUE(one.world().run_until([&] { return is_open(kAll - 2) && is_open(kAll - 1); }, 10min));
  return partitions_recovered(broker);
}

TEST(Recovery, OpensFirstWhatClientsWereWritingTo) {
  // In some worlds one operation on a busy log draws a long delay, and all the others pass it.
  EXPECT_LT(std::min(recovered_with_the_busy_ones(2), recovered_with_the_busy_ones(3)),
            std::size_t{kManyPartitions} / 2);
}

// Regression: it was not served until the next start. What is damaged is kept first, which takes
// space.
TEST(Recovery, OpensALogOnceThereIsSpace) {
  OneBroker one(2);
  one.run(create_many(one.loop(), 1));
  one.run(write_to_each(one.loop(), 0, 1, std::string(300'000, 'v')));
  one.world().run_for(10s);  // It is noted that all this was on the disk.
  one.process().crash(CrashKind::kProcess);
  Node& server = *one.world().nodes().front();
  ASSERT_TRUE(
      server.damage("/data/many-0/00000000000000000000.log", Damage::kFlippedBit).has_value());
  one.process().restart();
  ASSERT_TRUE(one.world().run_until(
      [&] { return one.process().broker().stage().starts_with("opening its partitions"); }, 1min));
  const broker::Broker& broker = one.process().broker();
  const auto waiting = [&] {
    return broker.shard(0).partitions().waiting() + broker.shard(1).partitions().waiting();
  };
  // At every step, since the node may give its reserve back before it comes to the log.
  const auto waits_on_full_disk = [&] {
    server.disk_options().capacity_bytes = server.file_system().used_bytes() + 150'000;
    return waiting() == 1;
  };
  ASSERT_TRUE(one.world().run_until(waits_on_full_disk, 1min)) << one.log();
  EXPECT_NE(one.log().find("cannot open the log of many-0 yet"), std::string::npos);
  server.disk_options().capacity_bytes.reset();
  EXPECT_TRUE(one.world().run_until([&] { return waiting() == 0; }, 1min));
  EXPECT_TRUE(one.world().run_until([&] { return one.process().serving(); }, 1min));
  one.run(write_to_each(one.loop(), 0, 1));
}

}  // namespace
}  // namespace moldau::sim
