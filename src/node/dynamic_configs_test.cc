// Settings change while a node runs. Each key that the table calls honoured and that Kafka may
// change at run time is changed here, for one topic and for all topics of the broker, and something
// that clients or operators see changes with it.
#include <map>
#include <set>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "apis/transactions/txn_verifier.h"
#include "config/table.h"
#include "node/api_tests/node_test.h"

namespace moldau::broker::testing {
namespace {

using wire::ErrorCode;

// Words that compress well, and better with more effort.
std::string prose(std::size_t bytes) {
  base::Rng rng(7);
  std::string text;
  while (text.size() < bytes) {
    text += "word" + std::to_string(rng.below(300)) + (rng.below(9) == 0 ? ". " : " ");
  }
  return text;
}

base::SharedBytes batch_with(std::string_view value, bool keyed = true) {
  record::BatchBuilder builder({.compression = {}, .size_max = std::size_t{1} << 20});
  record::NewRecord record{.timestamp = base::Timestamp(1'000),
                           .key = std::nullopt,
                           .value = base::as_bytes(value),
                           .headers = {}};
  if (keyed) record.key = base::as_bytes("key");
  EXPECT_TRUE(builder.add(record).has_value());
  record::CodecContexts contexts;
  return builder.finish(contexts)->flatten();
}

// One topic of a running node, and one setting that is changed: the topic's own, or the broker's
// for all topics.
class Stage {
 public:
  Stage(TestNode& node, std::string topic, std::int8_t type, std::string resource, std::string key)
      : node_(node),
        topic_(std::move(topic)),
        type_(type),
        resource_(std::move(resource)),
        key_(std::move(key)) {
    node_.create(topic_, 1);
  }
  ~Stage() { node_.alter(type_, resource_, key_, std::nullopt); }
  Stage(const Stage&) = delete;
  Stage& operator=(const Stage&) = delete;

  void change(const std::string& value) { node_.alter(type_, resource_, key_, value); }
  // Another setting, which only makes the effect visible.
  void also(const std::string& key, const std::string& value) {
    node_.alter(2, topic_, key, value);
  }

  ErrorCode produce(base::SharedBytes batch) {
    last_ = node_.produce(topic_, 0, std::move(batch));
    return last_.error_code;
  }
  ErrorCode produce(BatchSpec spec) { return produce(batch_of(spec)); }
  void fill(int batches, std::size_t bytes = 10) {
    for (int i = 0; i < batches; ++i) {
      EXPECT_EQ(produce({.value_bytes = bytes, .timestamp = now()}), ErrorCode::kNone);
    }
  }
  [[nodiscard]] base::Timestamp append_time() const { return last_.log_append_time_ms; }

  void pass(base::Duration time) { node_.world.run_for(time); }
  [[nodiscard]] base::Timestamp now() const { return node_.node->loop(0).wall_now(); }
  [[nodiscard]] storage::Log& log() const { return *node_.partition(topic_, 0)->log(); }
  [[nodiscard]] std::size_t segments() const { return log().describe().segment_count; }
  [[nodiscard]] bool all_gone() const { return log().log_start_offset() == log().end_offset(); }
  // So far by all logs, ahead of what they hold.
  [[nodiscard]] std::uint64_t reserved_bytes() const {
    std::uint64_t bytes = 0;
    for (std::size_t i = 0; i < node_.broker->shard_count(); ++i) {
      bytes += node_.broker->shard(i).log_store().stats().reserved_bytes;
    }
    return bytes;
  }
  // How much the log grows by a batch.
  std::uint64_t growth(std::string_view value) {
    const std::uint64_t before = log().size_bytes();
    EXPECT_EQ(produce(batch_with(value)), ErrorCode::kNone);
    return log().size_bytes() - before;
  }
  std::size_t files_to_delete() {
    const auto files = node_.run(node_.node->disk().list(log().path()));
    EXPECT_TRUE(files.has_value());
    return static_cast<std::size_t>(std::ranges::count_if(
        *files, [](const rt::DirectoryEntry& file) { return file.name.ends_with(".deleted"); }));
  }

 private:
  TestNode& node_;
  std::string topic_;
  std::int8_t type_;
  std::string resource_;
  std::string key_;
  wire::ProduceResponse::PartitionProduceResponse last_;
};

// --- segments ---

void rolls_by_size(Stage& at) {
  at.fill(3, 400'000);
  EXPECT_EQ(at.segments(), 1u);
  at.change("1048576");
  at.fill(1, 400'000);
  EXPECT_EQ(at.segments(), 2u);
}

void rolls_by_age(Stage& at) {
  at.also("cleanup.policy", "compact");  // which only one of the keys needs
  at.fill(1);
  at.pass(2s);
  at.fill(1);
  EXPECT_EQ(at.segments(), 1u);
  at.change("1000");
  at.fill(1);
  EXPECT_EQ(at.segments(), 2u);
}

void rolls_earlier_by_chance(Stage& at) {
  at.also("segment.ms", "10000");
  const auto rolls = [&] {
    const std::size_t before = at.segments();
    for (int i = 0; i < 12; ++i) {
      at.fill(1);
      at.pass(9s);
    }
    return at.segments() - before;
  };
  const std::size_t regular = rolls();
  EXPECT_LE(regular, 6u);
  at.change("10000");
  EXPECT_GE(rolls(), regular + 3);
}

void rolls_when_the_index_is_full(Stage& at) {
  at.fill(6, 5'000);
  EXPECT_EQ(at.segments(), 1u);
  at.change("16");
  at.fill(1, 5'000);
  EXPECT_EQ(at.segments(), 2u);
}

void indexes_more_often(Stage& at) {
  at.also("segment.index.bytes", "48");
  at.fill(8);
  EXPECT_EQ(at.segments(), 1u);
  at.change("0");
  at.fill(8);
  EXPECT_GT(at.segments(), 1u);
}

void takes_its_space_at_once(Stage& at) {
  at.also("segment.bytes", "1048576");
  const std::uint64_t before = at.reserved_bytes();
  at.fill(1);
  at.pass(1s);
  EXPECT_EQ(at.reserved_bytes(), before);
  at.change("true");
  at.fill(1);
  at.pass(1s);
  EXPECT_GT(at.reserved_bytes(), before + 1'000'000);
}

// --- retention ---

void deletes_by_size(Stage& at) {
  at.also("segment.bytes", "1048576");
  at.fill(4, 600'000);
  at.pass(3s);
  EXPECT_EQ(at.log().log_start_offset(), base::Offset(0));
  at.change("1");
  at.pass(3s);
  EXPECT_GT(at.log().log_start_offset(), base::Offset(0));
}

void deletes_by_age(Stage& at) {
  at.fill(1);
  at.pass(3s);
  EXPECT_FALSE(at.all_gone());
  at.change("1000");
  at.pass(3s);
  EXPECT_TRUE(at.all_gone());
}

void keeps_files_longer(Stage& at) {
  at.also("retention.ms", "1000");
  at.fill(1);
  at.pass(3s);
  EXPECT_GT(at.files_to_delete(), 0u);
  at.pass(70s);
  EXPECT_EQ(at.files_to_delete(), 0u);
  at.change("600000");
  at.fill(1);
  at.pass(73s);
  EXPECT_GT(at.files_to_delete(), 0u);
}

void compacted_topics_want_keys(Stage& at) {
  EXPECT_EQ(at.produce(batch_with("value", false)), ErrorCode::kNone);
  at.change("compact");
  EXPECT_EQ(at.produce(batch_with("value", false)), ErrorCode::kInvalidRecord);
}

// Old values of one key go, once the setting no longer holds compaction back.
void compacts(Stage& at, const std::string& never, const std::string& soon) {
  at.change(never);
  at.also("cleanup.policy", "compact");
  at.also("segment.bytes", "1048576");
  at.fill(6, 400'000);
  at.pass(60s);
  EXPECT_GT(at.log().size_bytes(), 2'000'000u);
  at.change(soon);
  at.pass(60s);
  EXPECT_LT(at.log().size_bytes(), 1'500'000u);
}
void compacts_less_dirty_logs(Stage& at) { compacts(at, "1", "0.01"); }
void compacts_younger_records(Stage& at) { compacts(at, "3600000", "0"); }

void forgets_producers(Stage& at) {
  const base::ProducerId id(5);
  EXPECT_EQ(at.produce({.timestamp = at.now(), .producer_id = id.value(), .sequence = 0}),
            ErrorCode::kNone);
  at.pass(3s);
  EXPECT_TRUE(at.log().producers().producers().contains(id));
  at.change("1000");
  at.pass(3s);
  EXPECT_FALSE(at.log().producers().producers().contains(id));
}

// --- records ---

void limits_batches(Stage& at) {
  EXPECT_EQ(at.produce({.value_bytes = 2'000}), ErrorCode::kNone);
  at.change("500");
  EXPECT_EQ(at.produce({.value_bytes = 2'000}), ErrorCode::kMessageTooLarge);
}

void limits_unpacked_batches(Stage& at) {
  const BatchSpec packed{.value_bytes = 10'000, .compression = {record::Codec::kGzip, -1}};
  EXPECT_EQ(at.produce(packed), ErrorCode::kNone);
  at.change("1000");
  EXPECT_NE(at.produce(packed), ErrorCode::kNone);
}

void compresses(Stage& at) {
  const std::string text = prose(20'000);
  const std::uint64_t plain = at.growth(text);
  at.change("gzip");
  EXPECT_LT(at.growth(text), plain / 2);
}

void packs_otherwise(Stage& at, const std::string& codec, const std::string& level) {
  const std::string text = prose(20'000);
  at.also("compression.type", codec);
  const std::uint64_t usual = at.growth(text);
  at.change(level);
  EXPECT_NE(at.growth(text), usual);
}
void packs_otherwise_with_gzip(Stage& at) { packs_otherwise(at, "gzip", "1"); }
void packs_otherwise_with_lz4(Stage& at) { packs_otherwise(at, "lz4", "1"); }
void packs_otherwise_with_zstd(Stage& at) { packs_otherwise(at, "zstd", "-100"); }

void stamps_records(Stage& at) {
  at.fill(1);
  EXPECT_EQ(at.append_time(), base::Timestamp(-1));
  at.change("LogAppendTime");
  at.fill(1);
  EXPECT_GT(at.append_time(), base::Timestamp(0));
}

void refuses_old_records(Stage& at) {
  EXPECT_EQ(at.produce({.timestamp = at.now() - 10'000}), ErrorCode::kNone);
  at.change("1000");
  EXPECT_EQ(at.produce({.timestamp = at.now() - 10'000}), ErrorCode::kInvalidTimestamp);
}

void refuses_records_from_the_future(Stage& at) {
  EXPECT_EQ(at.produce({.timestamp = at.now() + 10'000}), ErrorCode::kNone);
  at.change("1000");
  EXPECT_EQ(at.produce({.timestamp = at.now() + 10'000}), ErrorCode::kInvalidTimestamp);
}

struct Shown {
  std::string_view topic_key;
  std::string_view broker_key;
  void (*effect)(Stage&);
};

constexpr Shown kShown[] = {
    {"cleanup.policy", "log.cleanup.policy", &compacted_topics_want_keys},
    {"compression.gzip.level", "compression.gzip.level", &packs_otherwise_with_gzip},
    {"compression.lz4.level", "compression.lz4.level", &packs_otherwise_with_lz4},
    {"compression.type", "compression.type", &compresses},
    {"compression.zstd.level", "compression.zstd.level", &packs_otherwise_with_zstd},
    {"file.delete.delay.ms", "log.segment.delete.delay.ms", &keeps_files_longer},
    {"index.interval.bytes", "log.index.interval.bytes", &indexes_more_often},
    {"internal.segment.bytes", "", &rolls_by_size},
    {"max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", &rolls_by_age},
    {"max.decompressed.message.bytes", "max.decompressed.message.bytes", &limits_unpacked_batches},
    {"max.message.bytes", "message.max.bytes", &limits_batches},
    {"message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms",
     &refuses_records_from_the_future},
    {"message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms",
     &refuses_old_records},
    {"message.timestamp.type", "log.message.timestamp.type", &stamps_records},
    {"min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio", &compacts_less_dirty_logs},
    {"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", &compacts_younger_records},
    {"preallocate", "log.preallocate", &takes_its_space_at_once},
    {"", "producer.id.expiration.ms", &forgets_producers},
    {"retention.bytes", "log.retention.bytes", &deletes_by_size},
    {"retention.ms", "log.retention.ms", &deletes_by_age},
    {"segment.bytes", "log.segment.bytes", &rolls_by_size},
    {"segment.index.bytes", "log.index.size.max.bytes", &rolls_when_the_index_is_full},
    {"segment.jitter.ms", "log.roll.jitter.ms", &rolls_earlier_by_chance},
    {"segment.ms", "log.roll.ms", &rolls_by_age},
};

// What one topic of one node cannot show is shown elsewhere: connections in
// sim/scenario/network_test.cc, listeners in network/listeners_test.cc, elections in
// controller/internal/configs_test.cc, a smaller ISR than replicas in replica/replica_test.cc,
// syncs with moldau.log.sync=os in storage/flush_test.cc, tombstones and what compaction may take
// of a node in storage/compaction_test.cc, that it hears of a change and slow requests below, the
// rate of moves and cordoned directories in handlers/log_dirs_test.cc.
constexpr std::string_view kShownElsewhere[] = {
    // tests/kerberos/test_accepting.py
    "sasl.kerberos.principal.to.local.rules",
    // tests/cluster/test_protection.py
    "moldau.retention.holds",
    "moldau.retention.lock",
    "moldau.retention.min.ms",
    // tests/cluster/test_rack_commits.py
    "moldau.leader.racks",
    "moldau.min.insync.racks",
    "moldau.min.insync.regions",
    // tests/tier/test_tiered_topics.py
    "local.retention.bytes",
    "local.retention.ms",
    "log.local.retention.bytes",
    "log.local.retention.ms",
    "log.remote.copy.lag.bytes",
    "log.remote.copy.lag.ms",
    "moldau.tier.id",
    "remote.copy.lag.bytes",
    "remote.copy.lag.ms",
    "remote.fetch.max.wait.ms",
    "remote.list.offsets.request.timeout.ms",
    "remote.log.copy.disable",
    "remote.log.delete.on.disable",
    "remote.log.manager.copy.max.bytes.per.second",
    "remote.log.manager.fetch.max.bytes.per.second",
    "remote.storage.enable",
    // tests/registry/test_checked_topics.py
    "moldau.schema.key",
    "moldau.schema.subject",
    "moldau.schema.value",
    // tests/cluster/test_share_fetch.py
    "errors.deadletterqueue.auto.create.topics.enable",
    "errors.deadletterqueue.group.enable",
    "errors.deadletterqueue.topic.name.prefix",
    // replication_test.cc
    "follower.replication.throttled.rate",
    "follower.replication.throttled.replicas",
    "leader.replication.throttled.rate",
    "leader.replication.throttled.replicas",
    "max.connection.creation.rate",
    "max.connections",
    "max.connections.per.ip",
    "max.connections.per.ip.overrides",
    "min.insync.replicas",
    "unclean.leader.election.enable",
    "flush.messages",
    "flush.ms",
    "log.flush.interval.messages",
    "log.flush.interval.ms",
    "delete.retention.ms",
    "log.cleaner.delete.retention.ms",
    "log.cleaner.backoff.ms",
    "log.cleaner.dedupe.buffer.size",
    "log.cleaner.io.buffer.size",
    "log.cleaner.io.buffer.load.factor",
    "log.cleaner.threads",
    "log.cleaner.io.max.bytes.per.second",
    "moldau.slow.request.ms",
    "moldau.residency.default",  // residency_rules_test.cc
    "replica.alter.log.dirs.io.max.bytes.per.second",
    "cordoned.log.dirs",
    "listeners",
    "listener.security.protocol.map",
    "transaction.partition.verification.enable",
    // balancing_test.cc
    "moldau.balance.enable",
    "moldau.balance.interval.ms",
    "moldau.balance.down.ms",
    "moldau.balance.disk.percent",
    "moldau.balance.rate",
    "moldau.balance.exclude.topics",
    // coord/internal/consumer_heartbeat_test.cc
    "group.consumer.assignment.interval.ms",
    // coord/internal/share_groups_test.cc
    "group.share.assignment.interval.ms",
    // coord/internal/streams_heartbeat_test.cc
    "group.streams.assignment.interval.ms",
    // controller/internal/resizing_test.cc
    "moldau.replication.floor",
    // tests/sasl/test_logins.py
    "sasl.enabled.mechanisms",
    "sasl.jaas.config",
    // tests/links/test_residency.py
    "moldau.residency",
    "moldau.residency.principals",
    // tests/cluster/test_lookup.py and test_fork.py
    "moldau.lookup",
    "moldau.fork.epoch",
};

const std::map<std::string, std::string> kSettings{{"log.retention.check.interval.ms", "1000"}};

TEST(DynamicConfigs, OfATopicActAtOnce) {
  TestNode node(1, kSettings);
  for (const Shown& shown : kShown) {
    if (shown.topic_key.empty()) continue;
    SCOPED_TRACE(shown.topic_key);
    const std::string topic = "of-" + std::string(shown.topic_key);
    Stage stage(node, topic, 2, topic, std::string(shown.topic_key));
    shown.effect(stage);
  }
}

TEST(DynamicConfigs, OfTheBrokerActAtOnceForTopicsThatSetNothing) {
  TestNode node(2, kSettings);
  for (const Shown& shown : kShown) {
    if (shown.broker_key.empty()) continue;
    SCOPED_TRACE(shown.broker_key);
    Stage stage(node, "with-" + std::string(shown.broker_key), 4, "",
                std::string(shown.broker_key));
    shown.effect(stage);
  }
}

TEST(DynamicConfigs, AnEmptyPolicyKeepsEverything) {
  TestNode node(5, kSettings);
  Stage stage(node, "t", 2, "t", "cleanup.policy");
  stage.also("retention.ms", "1000");
  stage.also("retention.bytes", "1");
  stage.change("");
  stage.fill(3);
  stage.pass(60s);
  EXPECT_EQ(stage.log().log_start_offset(), base::Offset(0));
  EXPECT_EQ(stage.produce(batch_with("value", false)), ErrorCode::kNone) << "nor does it want keys";
  stage.change("delete");
  stage.pass(3s);
  EXPECT_TRUE(stage.all_gone());
}

TEST(DynamicConfigs, BothPoliciesCompactAndDelete) {
  TestNode node(6, kSettings);
  Stage stage(node, "t", 2, "t", "cleanup.policy");
  stage.also("segment.bytes", "1048576");
  stage.change("compact,delete");
  stage.fill(6, 400'000);
  stage.pass(60s);
  EXPECT_LT(stage.log().size_bytes(), 1'500'000u);
  EXPECT_EQ(stage.log().log_start_offset(), base::Offset(0));
  stage.also("retention.ms", "1000");
  stage.pass(3s);
  EXPECT_TRUE(stage.all_gone());
}

TEST(DynamicConfigs, WhatIsOverdueIsCompactedWhateverTheRatio) {
  TestNode node(7, kSettings);
  Stage stage(node, "t", 2, "t", "max.compaction.lag.ms");
  stage.also("min.cleanable.dirty.ratio", "1");
  compacts(stage, "3600000", "1000");
}

TEST(DynamicConfigs, ALogHearsWhenToFlush) {
  TestNode node(8, kSettings);
  Stage stage(node, "t", 2, "t", "flush.messages");
  stage.fill(1);
  stage.change("7");
  stage.also("flush.ms", "900");
  EXPECT_EQ(stage.log().options().flush_messages, 7);
  EXPECT_EQ(stage.log().options().flush_interval, base::Milliseconds64(900));
}

TEST(DynamicConfigs, WhatIsSlowChangesOnAllLoops) {
  TestNode node(3, kSettings);
  const auto slow = [&](base::Duration took) {
    return node.broker->shard(0).slow_requests().is_slow({took}, {}) &&
           node.broker->shard(1).slow_requests().is_slow({took}, {});
  };
  EXPECT_TRUE(slow(1001ms) && !slow(1000ms));
  Stage stage(node, "t", 4, "", "moldau.slow.request.ms");
  stage.change("20");
  EXPECT_TRUE(slow(21ms) && !slow(20ms));
  stage.change("-1");
  EXPECT_FALSE(slow(24h));
}

TEST(DynamicConfigs, VerificationOfTransactionsChangesOnAllLoops) {
  TestNode node(3, kSettings);
  const auto verifying = [&] {
    return int{node.broker->shard(0).txn_verifier().enabled()} +
           int{node.broker->shard(1).txn_verifier().enabled()};
  };
  EXPECT_EQ(verifying(), 2);
  Stage stage(node, "t", 4, "", "transaction.partition.verification.enable");
  stage.change("false");
  EXPECT_EQ(verifying(), 0);
}

// Without the limit a minute is enough: compacts().
TEST(DynamicConfigs, CompactionHearsOfTheNodesSettings) {
  TestNode node(4, kSettings);
  Stage stage(node, "t", 4, "", "log.cleaner.io.max.bytes.per.second");
  stage.change("1000");
  stage.also("cleanup.policy", "compact");
  stage.also("segment.bytes", "1048576");
  stage.fill(6, 400'000);
  stage.pass(60s);
  EXPECT_GT(stage.log().size_bytes(), 2'000'000u);
}

TEST(DynamicConfigs, EachIsShownToAct) {
  std::set<std::string_view> shown(std::begin(kShownElsewhere), std::end(kShownElsewhere));
  for (const Shown& each : kShown) shown.insert({each.topic_key, each.broker_key});
  for (const config::Scope scope : {config::Scope::kBroker, config::Scope::kTopic}) {
    for (const config::Key& key : config::keys(scope)) {
      if (config::no_dynamic_effect(key)) continue;
      // A change of one reads all of them anew: tests/security/test_tls.py.
      if (key.name.starts_with("ssl.")) continue;
      EXPECT_TRUE(shown.contains(key.name)) << key.name << " is said to act at run time";
    }
  }
}

}  // namespace
}  // namespace moldau::broker::testing
