// Minimums of racks and regions: eligible leaders, moves, refusals, new topics and the level.
#include "controller/batches.h"
#include "controller/broker_defaults.h"
#include "controller/internal/replicated_fixture.h"
#include "metadata/kafka_tier.h"
#include "metadata/moldau_version.h"
#include "metadata/rack_rules.h"
#include "wire/membership_tags.h"
#include "wire/tag_content.h"

namespace moldau::controller {
namespace {

class RackRules : public ReplicatedTest {
 protected:
  static constexpr const char* kRacks = "moldau.min.insync.racks";
  static constexpr const char* kRegions = "moldau.min.insync.regions";
  static constexpr auto kFine = ErrorCode::kNone;
  static constexpr auto kBroker = metadata::ResourceType::kBroker;

  RackRules() { racks_ = {{1, "eu/a"}, {2, "eu/a"}, {3, "us/b"}, {4, "us/b"}, {5, "eu/c"}}; }

  // An empty topic stands for all brokers.
  static auto change(const std::string& topic, const std::string& key,
                     std::optional<std::string> value) {
    wire::IncrementalAlterConfigsRequest::AlterConfigsResource resource;
    resource.resource_type =
        std::to_underlying(topic.empty() ? kBroker : metadata::ResourceType::kTopic);
    resource.resource_name = topic;
    resource.configs.push_back(
        {.name = key, .config_operation = static_cast<std::int8_t>(!value), .value = value});
    return resource;
  }
  // These return the error's message.
  std::string put(const std::string& topic, const std::string& key,
                  std::optional<std::string> value) {
    const wire::IncrementalAlterConfigsRequest request{
        .resources = {change(topic, key, std::move(value))}};
    return serve(request).responses.at(0).error_message.value_or("");
  }
  // Without a target it cancels.
  std::string move_to(const std::vector<int>& target) {
    wire::AlterPartitionReassignmentsRequest request;
    request.topics.emplace_back().name = base::TopicName("t");
    request.topics[0].partitions.emplace_back().replicas =
        target.empty() ? std::nullopt : std::optional(ids(target));
    return serve(request).responses.at(0).partitions.at(0).error_message.value_or("");
  }
  std::string register_in(int id, std::optional<std::string> rack) {
    auto request = registration(id, ++incarnations_);
    request.previous_broker_epoch = controller_.image().broker(BrokerId(id))->epoch;
    request.rack = std::move(rack);
    request.listeners[0].host = "elsewhere";
    return std::string(
        wire::tag_content(serve(request).unknown_tags, wire::kRefusalReasonTag).text());
  }

  wire::BrokerRegistrationRequest of_kafka(int id) {
    auto request = registration(id);
    std::erase_if(request.features, [](const auto& feature) {
      return feature.name == metadata::kMoldauVersionFeature;
    });
    return request;
  }
  void store_unchecked(std::int8_t type, const std::string& name, const std::string& key,
                       const std::string& value) {
    append({{.record = wire::ConfigRecord{type, name, key, value, {}}, .version = 0}});
  }
  int level() { return controller_.image().feature_level(metadata::kMoldauVersionFeature); }
  int epoch() { return partition("t", 0).partition_epoch.value(); }
  std::pair<int, int> in_force(std::string_view topic) {
    const metadata::Minimum minimum = metadata::minimum_of(controller_.image(), topic, 1);
    return {minimum.racks, minimum.regions};
  }
};

// Guards: lost-rack
TEST_F(RackRules, TheRackThatLeftLastLeadsWithoutAnOperator) {
  ASSERT_EQ(put("", kRacks, "2"), "");
  kill(3);
  EXPECT_EQ(leaders(), "leader 1 isr 12 elr 3");
  ASSERT_EQ(put("", kRacks, "2"), "");
  ASSERT_EQ(put("", "min.insync.replicas", "3"), "");
  EXPECT_EQ(leaders(), "leader 1 isr 12 elr 3") << "the topic's minimum is the same";
  for (const int id : {1, 2}) kill(id);
  restart(3, {});
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr 12");
  ASSERT_EQ(put("", kRacks, "1"), "");
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr ");
}

TEST_F(RackRules, ALeaderThatHasNotReadARaisedMinimumCannotShrinkItsIsr) {
  for (const auto& [key, value] :
       {std::pair(kRacks, "2"), {kRegions, "2"}, {"min.insync.replicas", "3"}}) {
    const auto request = asking_for(ids({1, 2}));
    ASSERT_EQ(put("t", key, value), "");
    EXPECT_EQ(send(request), ErrorCode::kInvalidUpdateVersion) << key;
  }
  const int before = epoch();
  for (const char* value : {"4", "2"}) ASSERT_EQ(put("t", "min.insync.replicas", value), "");
  EXPECT_EQ(epoch(), before) << "neither asks more of three replicas";
}

TEST_F(RackRules, MorePartitionsThanFitABatchGetTheirEpochsInOneTransaction) {
  for (const char* name : {"a", "b"}) ASSERT_EQ(create_error(name, 5'100, 2), "NONE: ");
  create("single", 10, 1);
  const wire::IncrementalAlterConfigsRequest request{
      .resources = {change("", "min.insync.replicas", "2")}};
  auto records = controller_.decide(context(), request).records;
  ASSERT_EQ(records.size(), 10'201U);
  EXPECT_EQ(divide(controller_.image(), records, kRecordsInDecisionMax).size(), 2U);
  EXPECT_TRUE(std::holds_alternative<wire::BeginTransactionRecord>(records.front().record));
  EXPECT_TRUE(std::holds_alternative<wire::EndTransactionRecord>(records.back().record));
}

TEST_F(RackRules, AMoveWaitsForTheSecondRackUntilTheMinimumFalls) {
  ASSERT_EQ(put("t", kRegions, "2"), "");
  EXPECT_TRUE(move_to({1, 2, 5}).contains("in 1 region (eu), but moldau.min.insync.regions is 2"));
  ASSERT_EQ(move_to({1, 3, 4}), "");
  set_isr({1, 2, 3, 4});
  kill(4);
  ASSERT_EQ(move_to({1, 2, 4}), "");
  set_isr({1, 2, 3});
  EXPECT_EQ(digits(partition("t", 0).replicas), "1243");
  ASSERT_EQ(put("t", kRegions, "1"), "");
  EXPECT_EQ(digits(partition("t", 0).replicas), "124");
}

TEST_F(RackRules, ACancelKeepsTheOnlyCopyOfARack) {
  ASSERT_EQ(put("t", kRacks, "2"), "");
  kill(3);
  ASSERT_EQ(move_to({1, 4, 5}), "");
  EXPECT_EQ(move_to({}), "") << "the new replicas have nothing yet";
  ASSERT_EQ(move_to({1, 4, 5}), "");
  set_isr({1, 2, 4});
  EXPECT_TRUE(move_to({}).contains("in 1 rack (eu/a)"));
  kill(4);
  EXPECT_NE(move_to({}), "") << "4 is eligible";
  restart(3, {});
  set_isr({1, 2, 3});
  EXPECT_EQ(move_to({}), "");
}

TEST_F(RackRules, ACancelDoesNotReturnToTooFewRacks) {
  ASSERT_EQ(move_to({1, 3, 5}), "");
  ASSERT_EQ(put("t", kRacks, "3"), "");
  EXPECT_TRUE(move_to({}).contains("in 2 racks (eu/a, us/b)"));
}

TEST_F(RackRules, ARaiseNamesTheTopicsThatCannotMeetIt) {
  create("single", 1, 1);
  EXPECT_TRUE(put("", kRacks, "3").contains("could commit no records: single, t."));
  EXPECT_TRUE(put("", kRacks, "2").contains("could commit no records: single."));
  EXPECT_EQ(records_, 0U);
  ASSERT_EQ(put("single", kRacks, "1"), "");
  const wire::IncrementalAlterConfigsRequest both{
      .resources = {change("", kRacks, "2"), change("single", kRacks, {})}};
  EXPECT_EQ(serve(both).responses.at(1).error_code, ErrorCode::kInvalidConfig);
  EXPECT_EQ(in_force("t"), std::pair(2, 1));
  EXPECT_NE(put("single", kRacks, {}), "");
  wire::AlterConfigsRequest legacy;
  legacy.resources.emplace_back().resource_type = std::to_underlying(kBroker);
  EXPECT_EQ(serve(legacy).responses.at(0).error_code, kFine);
  EXPECT_EQ(in_force("t"), std::pair(2, 1)) << "a tool that does not know the rule keeps it";
}

TEST_F(RackRules, LoweringWorksWithoutTheBrokers) {
  for (const char* key : {kRacks, kRegions}) ASSERT_EQ(put("", key, "2"), "");
  serve(wire::UnregisterBrokerRequest{.broker_id = BrokerId(3)});
  for (const char* key : {kRacks, kRegions}) EXPECT_EQ(put("", key, "1"), "");
}

TEST_F(RackRules, ABrokerKeepsARackThatAPartitionNeeds) {
  ASSERT_EQ(put("t", kRacks, "2"), "");
  kill(3);
  EXPECT_TRUE(register_in(3, "eu/a").contains("could commit no records: t."));
  EXPECT_TRUE(register_in(3, {}).contains("Restore broker.rack=us/b"));
  const int before = epoch();
  EXPECT_EQ(register_in(3, "us/b") + register_in(4, "eu/a"), "");
  EXPECT_EQ(epoch(), before);
  EXPECT_EQ(register_in(3, "us/d"), "");
  EXPECT_EQ(epoch(), before + 1) << "so the leader reads the racks again";
  EXPECT_EQ(leaders(), "leader 1 isr 12 elr 3");
}

TEST_F(RackRules, ANewTopicStoresTheMostThatItCanMeet) {
  for (const char* key : {kRacks, kRegions}) ASSERT_EQ(put("", key, "2"), "");
  ASSERT_EQ(create_error("single", 1, 1), "NONE: ");
  EXPECT_EQ(in_force("single"), std::pair(1, 1));
  ASSERT_EQ(create_error("eu", 12, 2, {{"moldau.residency", "eu"}}), "NONE: ");
  EXPECT_EQ(in_force("eu"), std::pair(2, 1));
  ASSERT_EQ(create_error("wide", 12, 2), "NONE: ");
  EXPECT_TRUE(controller_.image().configs(metadata::ResourceType::kTopic, "wide").empty());
  EXPECT_TRUE(
      create_error("asked", 1, 1, {{kRacks, "2"}}).starts_with("INVALID_REPLICATION_FACTOR"));
  for (const int id : {3, 4}) kill(id);
  ASSERT_EQ(create_error("late", 1, 3), "NONE: ");
  EXPECT_FALSE(partition("late", 0).eligible_leader_replicas.empty());
  for (const int id : {3, 4}) serve(wire::UnregisterBrokerRequest{.broker_id = BrokerId(id)});
  EXPECT_TRUE(create_error("narrow", 1, 3).contains("in 1 region (eu)"));
}

TEST_F(RackRules, NewPartitionsKeepTheRule) {
  ASSERT_EQ(put("t", kRegions, "2"), "");
  ASSERT_EQ(put("", "moldau.leader.racks", "eu/c,us"), "");
  wire::CreatePartitionsRequest request{.topics = {{.name = base::TopicName("t"), .count = 2}}};
  request.topics[0].assignments.emplace().emplace_back().broker_ids = ids({1, 2, 5});
  EXPECT_EQ(serve(request).results.at(0).error_code, ErrorCode::kInvalidReplicaAssignment);
  request.topics[0].assignments.reset();
  ASSERT_EQ(serve(request).results.at(0).error_code, kFine);
  EXPECT_GE(partition("t", 1).leader, BrokerId(3));
}

TEST_F(RackRules, InternalTopicsFollowTheClusterAndMayBeLowered) {
  ASSERT_EQ(put("", kRegions, "2"), "");
  for (const char* name : {"__consumer_offsets", "__transaction_state", "__share_group_state"}) {
    ASSERT_EQ(create_error(name, 6, 2), "NONE: ");
    EXPECT_EQ(in_force(name), std::pair(1, 2));
    EXPECT_EQ(put(name, kRegions, "1"), "");
  }
}

TEST_F(RackRules, TheLevelsStayWhileARuleIsStored) {
  ASSERT_EQ(create_error("strict", 1, 3, {{kRacks, "2"}}), "NONE: ");
  ASSERT_EQ(put("", kRacks, "2"), "");
  EXPECT_EQ(level(), 9);
  EXPECT_FALSE(metadata::may_have_store(controller_.image()));
  EXPECT_EQ(set_feature(metadata::kElrFeature, 0), ErrorCode::kInvalidUpdateVersion);
  EXPECT_EQ(serve(of_kafka(6)).error_code, ErrorCode::kUnsupportedVersion);
  const wire::UpdateFeaturesRequest unsafe{
      .feature_updates = {
          {.feature = "moldau.version", .max_version_level = 0, .upgrade_type = 3}}};
  EXPECT_TRUE(serve(unsafe).error_message.value_or("").contains("above 1 for broker all."));
  ASSERT_EQ(put("", kRacks, "1"), "");
  EXPECT_EQ(serve(unsafe).error_code, kFine);
  EXPECT_EQ(in_force("strict"), std::pair(1, 1));
}

TEST_F(RackRules, ARuleNeedsEligibleLeaders) {
  ASSERT_EQ(set_feature(metadata::kElrFeature, 0), kFine);
  EXPECT_TRUE(put("t", kRacks, "2").contains("eligible leader replicas"));
}

TEST_F(RackRules, ARuleNeedsEveryNode) {
  ASSERT_EQ(serve(of_kafka(6)).error_code, kFine);
  EXPECT_TRUE(put("", kRacks, "2").contains("Node 6 runs Apache Kafka"));
  EXPECT_TRUE(create_error("strict", 1, 3, {{kRacks, "2"}}).contains("moldau.version 9"));
  EXPECT_EQ(put("", kRacks, "1") + put("", "min.insync.racks", "2") + put("", "moldau.x", "2"), "");
  EXPECT_EQ(set_config(kRacks, "2", kBroker, "1"), kFine);
  EXPECT_EQ(level(), 0);
}

TEST_F(RackRules, AnUncheckedValueCountsOnlyAfterItIsChecked) {
  store_unchecked(std::to_underlying(kBroker), "", kRacks, "2");
  store_unchecked(std::to_underlying(kBroker), "", kRegions, "many");
  ASSERT_EQ(create_error("single", 1, 1), "NONE: ");
  EXPECT_EQ(in_force("t"), std::pair(1, 1));
  EXPECT_TRUE(put("t", kRegions, "2").contains("stored for broker all would begin to count"));
  EXPECT_NE(put("", kRacks, "2"), "");
  EXPECT_NE(set_feature(metadata::kMoldauVersionFeature, 9), kFine);
  ASSERT_EQ(put("single", kRacks, "1"), "");
  const int before = epoch();
  ASSERT_EQ(set_feature(metadata::kMoldauVersionFeature, 9), kFine);
  EXPECT_EQ(in_force("t"), std::pair(2, 1));
  EXPECT_EQ(epoch(), before + 1);
}

class RackSeeds : public RackRules {
  void SetUp() override { set_feature(metadata::kElrFeature, 1); }
};

TEST_F(RackSeeds, OnlyTheFirstBrokersFileCounts) {
  for (const auto& [id, key] : {std::pair(1, kRacks), {2, kRegions}}) {
    config::BrokerConfig file;
    file.layers.file = {{key, "2"}, {"moldau.leader.racks", "eu,us"}};
    auto request = registration(id);
    announce_topic_defaults(file, request);
    ASSERT_EQ(serve(request).error_code, kFine);
  }
  EXPECT_EQ(in_force("any"), std::pair(2, 1));
  EXPECT_EQ(metadata::leader_racks_with(controller_.image(), {}).size(), 2U);
}

}  // namespace
}  // namespace moldau::controller
