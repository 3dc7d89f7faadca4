#include "balancer/round.h"

#include <array>

#include <gtest/gtest.h>

#include "config/balance_settings.h"
#include "metadata/delta.h"
#include "metadata/era_of.h"

namespace moldau::balancer {
namespace {

using namespace std::chrono_literals;
using base::BrokerId;
using Texts = std::vector<std::string>;

base::DirectoryId directory(int broker, std::uint64_t number = 0) {
  return base::DirectoryId({.msb = static_cast<std::uint64_t>(broker), .lsb = number});
}

// The brokers 1 to 4 have two directories each. The topic t has one partition on 1, 2 and 3.
class BalancerRound : public testing::Test {
 protected:
  void SetUp() override {
    apply(wire::FeatureLevelRecord{.name = "metadata.version", .feature_level = 30});
    facts.layers.file = {{"moldau.balance.enable", "true"}, {"min.insync.replicas", "2"}};
    for (int id = 1; id <= 4; ++id) {
      apply(broker(id));
      report(id, 0, 10);
    }
    add_topic("t");
  }

  void apply(wire::MetadataRecord record) {
    metadata::Delta delta(facts.image);
    const auto applied = delta.apply({.record = std::move(record)});
    ASSERT_TRUE(applied) << applied.error().message;
    facts.image = delta.image();
  }
  wire::RegisterBrokerRecord broker(int id, bool fenced = false) {
    return {.broker_id = BrokerId(id),
            .broker_epoch = base::BrokerEpoch(++epochs),
            .features = {{.name = "moldau.version", .max_supported_version = 9}},
            .rack = "eu/" + std::to_string(id),
            .fenced = fenced,
            .log_dirs = {directory(id), directory(id, 1)}};
  }
  void add_topic(const std::string& name, int partitions = 1) {
    if (facts.image.topic(topic) != nullptr) apply(wire::RemoveTopicRecord{.topic_id = topic});
    topic = base::TopicId({.msb = 7, .lsb = topic.value().lsb + 1});
    apply(wire::TopicRecord{.name = base::TopicName(name), .topic_id = topic});
    const std::vector replicas{BrokerId(1), BrokerId(2), BrokerId(3)};
    for (int i = 0; i < partitions; ++i) {
      apply(wire::PartitionRecord{.partition_id = base::PartitionIndex(i),
                                  .topic_id = topic,
                                  .replicas = replicas,
                                  .isr = replicas,
                                  .leader = BrokerId(1),
                                  .directories = {directory(1), directory(2), directory(3, 1)}});
    }
  }
  void set_isr(std::vector<BrokerId> isr) {
    apply(wire::PartitionChangeRecord{
        .partition_id = base::PartitionIndex(0), .topic_id = topic, .isr = isr});
  }
  void set(std::int8_t type, std::string resource, std::string key, std::string value) {
    apply(wire::ConfigRecord{
        .resource_type = type, .resource_name = resource, .name = key, .value = value});
  }
  // Each directory has 1,000 bytes. The first is empty, and the second has `used`.
  void report(int id, std::int64_t used, std::int64_t replica_bytes) {
    facts.reports[BrokerId(id)] = std::make_shared<const Usage>(Usage{
        .directories = {{directory(id), {1000, 1000}}, {directory(id, 1), {1000, 1000 - used}}},
        .other_bytes = replica_bytes,
        .mean_other_bytes = replica_bytes});
    facts.current.emplace(id);
  }
  void lose_third() {
    apply(broker(3, true));
    set_isr({BrokerId(1), BrokerId(2)});
  }
  Texts steps_after(base::Duration time = 15min) {
    facts.observe();
    facts.now = facts.now + time;
    round = plan_round(facts);
    Texts texts;
    for (const Step& step : round.steps) texts.push_back(step.text);
    return texts;
  }
  void expect_blocked(std::string_view words) {
    EXPECT_EQ(steps_after(), Texts());
    ASSERT_EQ(round.status.obstacles.size(), 1U) << words;
    EXPECT_TRUE(round.status.obstacles[0].what.contains(words)) << round.status.obstacles[0].what;
  }

  const Texts replaced{"move t-0 from 1,2,3 to 1,2,4"};
  Facts facts;
  Round round;
  base::TopicId topic;
  int epochs = 0;
};

TEST_F(BalancerRound, AHealthyClusterHasNoStepAndNoObstacle) {
  EXPECT_EQ(steps_after(), Texts());
  EXPECT_EQ(round.status, wire::BalanceStatus());
}

TEST_F(BalancerRound, ADeadReplicaThatMayHaveTheLastCopyOfDamagedRecordsStays) {
  lose_third();
  Usage usage = *facts.reports.at(BrokerId(1));
  usage.asking.insert({topic, base::PartitionIndex(0)});
  facts.reports[BrokerId(1)] =
      std::make_shared<const Usage>(usage_in(usage_tags(usage)).value_or(Usage()));
  expect_blocked("may have the last copy");
  report(1, 0, 10);
  EXPECT_EQ(steps_after(), replaced);
}

TEST_F(BalancerRound, OnlyAnUnbrokenDowntimeMakesABrokerDead) {
  lose_third();
  EXPECT_EQ(steps_after(14min), Texts());
  apply(broker(3));
  facts.downtimes.observe_brokers(facts.image, facts.now);
  lose_third();
  EXPECT_EQ(steps_after(14min), Texts());
  EXPECT_TRUE(round.status.dead_brokers.empty());
  apply(broker(3, true));  // It crashes during its start.
  EXPECT_EQ(steps_after(1min), replaced);
  EXPECT_EQ(round.status.dead_brokers, std::vector{BrokerId(3)});
  facts.layers.file["moldau.balance.down.ms"] = "9223372036854775807";
  EXPECT_EQ(steps_after(), Texts());
}

TEST_F(BalancerRound, TheTimeOfALargeOutageMakesNoBrokerDead) {
  lose_third();
  EXPECT_EQ(steps_after(5min), Texts());
  apply(broker(2, true));
  EXPECT_EQ(steps_after(60min), Texts());
  apply(broker(2));
  EXPECT_EQ(steps_after(9min), Texts());
  EXPECT_TRUE(round.status.dead_brokers.empty());
  EXPECT_EQ(steps_after(1min), replaced);
}

TEST_F(BalancerRound, ANewControllerCountsAnewAlsoForAnUnregisteredBroker) {
  lose_third();
  steps_after();
  apply(wire::UnregisterBrokerRecord{.broker_id = BrokerId(3),
                                     .broker_epoch = base::BrokerEpoch(epochs)});
  EXPECT_EQ(steps_after(0min), replaced);
  facts.downtimes = {};
  EXPECT_EQ(steps_after(14min), Texts());
  EXPECT_EQ(steps_after(1min), replaced);
}

TEST_F(BalancerRound, AnOfflineDirectoryDiesWhileItsBrokerLives) {
  auto third = broker(3);
  third.log_dirs.pop_back();
  apply(third);
  set_isr({BrokerId(1), BrokerId(2)});
  EXPECT_EQ(steps_after(14min), Texts());
  EXPECT_EQ(steps_after(1min), replaced);
  EXPECT_EQ(round.status.brokers_with_dead_directory, std::vector{BrokerId(3)});
}

TEST_F(BalancerRound, ABrokerThatCopiesALostDirectoryAgainKeepsItsReplicas) {
  auto third = broker(3);
  third.log_dirs.pop_back();
  apply(third);
  set_isr({BrokerId(1), BrokerId(2)});
  const auto tell = [this](bool all_online) {
    Usage usage = *facts.reports[BrokerId(3)];
    usage.all_online = all_online;
    facts.reports[BrokerId(3)] = std::make_shared<const Usage>(usage);
  };
  tell(true);
  EXPECT_EQ(steps_after(1h), Texts());
  EXPECT_TRUE(round.status.brokers_with_dead_directory.empty());
  tell(false);
  EXPECT_EQ(steps_after(14min), Texts());
  EXPECT_EQ(steps_after(1min), replaced);
}

TEST_F(BalancerRound, ATargetIsSettledUncordonedAndHasReported) {
  lose_third();
  steps_after();
  auto fourth = broker(4);
  apply(fourth);
  EXPECT_EQ(steps_after(59s), Texts());
  EXPECT_EQ(steps_after(1s), replaced);
  facts.current.erase(BrokerId(4));
  EXPECT_EQ(steps_after(), Texts());
  fourth.cordoned_log_dirs = fourth.log_dirs;
  apply(fourth);
  expect_blocked("broker 4");
}

TEST_F(BalancerRound, NothingIsCopiedFromALoneLeaderOrOfUnknownSize) {
  lose_third();
  for (const int id : {1, 2, 3}) facts.reports.erase(BrokerId(id));
  EXPECT_EQ(steps_after(), Texts());
  report(1, 0, 10);
  EXPECT_EQ(steps_after(), replaced);
  set_isr({BrokerId(1)});
  expect_blocked("too few replicas in sync");
}

TEST_F(BalancerRound, AStepIsStaleWhenWhatItRestsOnHasChanged) {
  lose_third();
  ASSERT_EQ(steps_after(), replaced);
  const metadata::Image planned = facts.image;
  const auto stale = [&] {
    return is_stale(round.steps[0], planned, std::exchange(facts.image, planned));
  };
  apply(broker(5));
  EXPECT_FALSE(stale());
  set_isr({BrokerId(1)});
  EXPECT_TRUE(stale());
  apply(broker(3));
  EXPECT_TRUE(stale());
  apply(broker(4, true));
  EXPECT_TRUE(stale());
  set(2, "t", "moldau.link.state", "sealing");
  EXPECT_TRUE(stale());
  set(4, "", "moldau.balance.enable", "false");
  EXPECT_TRUE(stale());
  add_topic("t");
  lose_third();
  EXPECT_TRUE(stale());
}

// moldau.balance.enable is not set.
class BalancerRepair : public BalancerRound {
 protected:
  void SetUp() override {
    BalancerRound::SetUp();
    facts.layers.file.erase("moldau.balance.enable");
    for (int id = 1; id <= 4; ++id) announce(id);
  }
  void announce(int id, std::int16_t replicas = 3, const std::string& rack = "") {
    auto record = broker(id);
    if (!rack.empty()) record.rack = rack;
    for (const char* key : {"offsets.topic", "transaction.state.log"}) {
      record.features.push_back({.name = "moldau." + std::string(key) + ".replication.factor",
                                 .max_supported_version = replicas});
    }
    record.features.push_back(
        {.name = "moldau.transaction.state.log.min.isr", .max_supported_version = 2});
    apply(record);
  }
  void shrink_to_first() {
    apply(wire::PartitionChangeRecord{.partition_id = base::PartitionIndex(0),
                                      .topic_id = topic,
                                      .isr = std::vector{BrokerId(1)},
                                      .replicas = std::vector{BrokerId(1)},
                                      .directories = std::vector{directory(1)}});
  }
};

TEST_F(BalancerRepair, NothingMovesForEvennessOrForARestart) {
  add_topic("t", 12);
  report(3, 990, 10);
  EXPECT_EQ(steps_after(), Texts());
  EXPECT_FALSE(needs_repair(facts));
  lose_third();
  EXPECT_EQ(steps_after(14min), Texts());
  EXPECT_FALSE(needs_repair(facts));
}

TEST_F(BalancerRepair, ADeadReplicaIsRebuiltUnlessBalancingIsSetToFalse) {
  lose_third();
  EXPECT_EQ(steps_after(), replaced);
  facts.layers.file["moldau.balance.enable"] = "false";
  EXPECT_EQ(steps_after(), Texts());
}

TEST_F(BalancerRepair, APartitionThatCannotCommitKeepsItsDeadReplica) {
  lose_third();
  set_isr({BrokerId(1)});
  expect_blocked("too few replicas in sync");
}

TEST_F(BalancerRepair, BesideKafkaNothingMovesAndNothingIsBlocked) {
  lose_third();
  auto second = broker(2);
  second.features = {{.name = "share.version", .max_supported_version = 1}};
  apply(second);
  EXPECT_EQ(steps_after(), Texts());
  EXPECT_EQ(round.status, wire::BalanceStatus());
}

TEST_F(BalancerRepair, AnInternalTopicGrowsIntoOtherRacksUpToItsNumber) {
  shrink_to_first();
  EXPECT_EQ(steps_after(0s), Texts());
  add_topic("__consumer_offsets");
  shrink_to_first();
  announce(2, 3, "eu/1");
  EXPECT_EQ(steps_after(0s), Texts{"move __consumer_offsets-0 from 1 to 1,3,4"});
  announce(4, 2);
  EXPECT_EQ(steps_after(0s), Texts{"move __consumer_offsets-0 from 1 to 1,3"});
  announce(4, 1);
  EXPECT_EQ(steps_after(0s), Texts());
  EXPECT_FALSE(needs_repair(facts));
}

TEST_F(BalancerRepair, AnInternalTopicGrowsOntoNoBrokerThatIsCordonedOrDown) {
  add_topic("__consumer_offsets");
  shrink_to_first();
  apply(wire::BrokerRegistrationChangeRecord{
      .broker_id = BrokerId(2),
      .broker_epoch = facts.image.broker(BrokerId(2))->epoch,
      .cordoned_log_dirs = std::vector{directory(2), directory(2, 1)}});
  apply(wire::BrokerRegistrationChangeRecord{.broker_id = BrokerId(3),
                                             .broker_epoch = facts.image.broker(BrokerId(3))->epoch,
                                             .fenced = 1});
  EXPECT_EQ(steps_after(0s), Texts{"move __consumer_offsets-0 from 1 to 1,4"});
  facts.layers.file["moldau.balance.exclude.topics"] = "__*";
  EXPECT_EQ(steps_after(0s), Texts());
}

TEST_F(BalancerRepair, AStoredMinimumRisesBeforeItsTopicGrows) {
  add_topic("__transaction_state");
  set(2, "__transaction_state", "min.insync.replicas", "1");
  EXPECT_EQ(steps_after(0s), Texts());
  EXPECT_TRUE(round.min_isrs.empty());
  shrink_to_first();
  EXPECT_EQ(steps_after(0s), Texts());
  EXPECT_EQ(round.min_isrs.at(base::TopicName("__transaction_state")), 2);
  set(2, "__transaction_state", "min.insync.replicas", "2");
  EXPECT_EQ(steps_after(0s), Texts{"move __transaction_state-0 from 1 to 1,2,3"});
  EXPECT_TRUE(round.min_isrs.empty());
}

// Each of four partitions is on two neighbouring brokers.
class BalancerBytes : public BalancerRound {
 protected:
  void SetUp() override {
    BalancerRound::SetUp();
    facts.layers.file["log.segment.bytes"] = std::to_string(100 << 20);
    add_topic("t", 4);
    for (int i = 0; i < 4; ++i) {
      const std::vector replicas{BrokerId(1 + i), BrokerId(1 + (i + 1) % 4)};
      apply(wire::PartitionChangeRecord{
          .partition_id = base::PartitionIndex(i),
          .topic_id = topic,
          .isr = replicas,
          .leader = replicas[0],
          .replicas = replicas,
          .directories = {{directory(1 + i), directory(1 + (i + 1) % 4)}}});
    }
  }
  // Returns whether balancing wants to move a replica at these sizes.
  bool moves_at(const std::array<std::int64_t, 4>& megabytes) {
    for (int id = 1; id <= 4; ++id) {
      Usage usage{.directories = {{directory(id), {}}, {directory(id, 1), {}}}};
      for (int i = 0; const std::int64_t size : megabytes) {
        usage.largest[{topic, base::PartitionIndex(i++)}] = size << 20;
      }
      facts.reports[BrokerId(id)] = std::make_shared<const Usage>(usage);
    }
    return !steps_after().empty();
  }
};

TEST_F(BalancerBytes, LogsThatFallWithEachSegmentStayAndThoseThatHaveShrunkMove) {
  EXPECT_FALSE(moves_at({100, 100, 100, 100}));
  EXPECT_FALSE(moves_at({100, 100, 1, 1}));
  EXPECT_FALSE(moves_at({1, 90, 90, 1}));
  EXPECT_FALSE(moves_at({900, 900, 900, 900}));
  EXPECT_TRUE(moves_at({900, 900, 1, 1}));
}

TEST_F(BalancerRound, ResidencyBarsTargets) {
  auto fourth = broker(4);
  fourth.rack = "us/4";
  apply(fourth);
  lose_third();
  set(2, "t", "moldau.residency", "eu");
  expect_blocked("t-0");
  set(2, "t", "moldau.residency", "eu,us");
  EXPECT_EQ(steps_after(), replaced);
}

TEST_F(BalancerRound, TieredPartitionsGetHalfOfThePlaces) {
  add_topic("t", 30);
  lose_third();
  const auto rebuilt = [&] {
    steps_after();
    return std::ranges::count(round.steps, balance::Reason::kDead, &Step::reason);
  };
  EXPECT_EQ(rebuilt(), 20);
  set(2, "t", "remote.storage.enable", "true");
  EXPECT_EQ(rebuilt(), 10);
}

TEST_F(BalancerRound, AClusterThatMayBeACopyMovesNothing) {
  lose_third();
  set(config::kEraResourceType, "", "era", config::Era{.step = 1, .is_copy = true}.to_string());
  expect_blocked("copy");
  set(config::kEraResourceType, "", "era", config::Era{.step = 2}.to_string());
  EXPECT_EQ(steps_after(), replaced);
  set(config::kEraResourceType, "", "doubt", "held");
  expect_blocked("copy");
}

TEST_F(BalancerRound, ALinkedTopicIsSkippedWhileItChangesItsWriter) {
  lose_third();
  for (const char* state : {"draining", "sealing", "closing", "saving", "rewinding"}) {
    set(2, "t", "moldau.link.state", state);
    EXPECT_EQ(steps_after(), Texts()) << state;
  }
  for (const char* state : {"mirror", "fenced", "open"}) {
    set(2, "t", "moldau.link.state", state);
    EXPECT_EQ(steps_after(), replaced) << state;
  }
}

TEST_F(BalancerRound, InternalTopicsAreIncludedUnlessExcluded) {
  add_topic("__share_group_state");
  lose_third();
  facts.layers.file["moldau.balance.exclude.topics"] = "__share,t*";
  EXPECT_EQ(steps_after(), Texts{"move __share_group_state-0 from 1,2,3 to 1,2,4"});
  facts.layers.file["moldau.balance.exclude.topics"] = "t, __share*";
  expect_blocked("left out");
}

TEST_F(BalancerRound, OneFullDiskOfTwoIsRelievedByAnotherBroker) {
  report(3, 850, 100);
  EXPECT_EQ(steps_after(), replaced);
  report(4, 700, 0);
  expect_blocked("broker 4");
}

TEST_F(BalancerRound, KafkaAndAnOldMetadataVersionBlock) {
  lose_third();
  auto second = broker(2);
  second.features.clear();
  apply(second);
  expect_blocked("broker 2 runs");
  apply(broker(2));
  EXPECT_EQ(steps_after(), replaced);
  apply(wire::FeatureLevelRecord{.name = "metadata.version", .feature_level = 29});
  expect_blocked("metadata.version");
}

TEST(BalanceSettings, WhatAnOlderReleaseStoredUncheckedGivesWayToTheDefaults) {
  config::Layers layers;
  layers.set_dynamic({{"moldau.balance.enable", "true"}}, {{"moldau.balance.enable", "maybe"},
                                                           {"moldau.balance.interval.ms", "0"},
                                                           {"moldau.balance.down.ms", "15m"},
                                                           {"moldau.balance.disk.percent", "101"},
                                                           {"moldau.balance.rate", "-1"}});
  EXPECT_EQ(config::resolve_balance(layers),
            (config::BalanceSettings{false, 30s, 15min, 80, 50'000'000, {}}));
}

TEST(BalanceUsage, AReportListsTheLargestReplicasAndSurvivesTheWire) {
  Usage::Sizes sizes;
  for (int i = 1; i <= 1500; ++i) sizes.push_back({{base::TopicId(), base::PartitionIndex(i)}, i});
  Usage usage{.request_id = 5, .directories = {{directory(1), {100, 40}}}};
  usage.all_online = true;
  usage.set_replicas(sizes);
  EXPECT_GT(usage.other_bytes, usage.mean_other_bytes);
  EXPECT_EQ(usage.largest.size(), 1000U);
  EXPECT_EQ(usage.largest.begin()->second, 501);
  EXPECT_EQ(usage.other_bytes, 501);
  EXPECT_EQ(usage_in(usage_tags(usage)), usage);
  usage.largest.insert(sizes.front());
  EXPECT_EQ(usage_in(usage_tags(usage)), std::nullopt);
  EXPECT_EQ(usage_in({}), std::nullopt);
}

}  // namespace
}  // namespace moldau::balancer
