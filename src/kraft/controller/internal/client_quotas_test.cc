#include <limits>

#include "controller/internal/controller_fixture.h"

namespace moldau::controller {
namespace {

class ClientQuotasTest : public ControllerTest {
 protected:
  using Op = wire::AlterClientQuotasRequest::OpData;
  static wire::AlterClientQuotasRequest::EntryData entry(metadata::QuotaEntity entity,
                                                         std::vector<Op> ops) {
    wire::AlterClientQuotasRequest::EntryData entry;
    for (const auto& [type, name] : entity) {
      entry.entity.push_back({.entity_type = type, .entity_name = name, .unknown_tags = {}});
    }
    entry.ops = std::move(ops);
    return entry;
  }
  static Op set(std::string key, double value) {
    return {.key = std::move(key), .value = value, .remove = false, .unknown_tags = {}};
  }
  static Op remove(std::string key) {
    return {.key = std::move(key), .value = 0, .remove = true, .unknown_tags = {}};
  }
  std::string alter(metadata::QuotaEntity entity, std::vector<Op> ops) {
    wire::AlterClientQuotasRequest request;
    request.entries = {entry(std::move(entity), std::move(ops))};
    const auto answer = serve(request).entries.at(0);
    return std::string(wire::name(answer.error_code)) + ": " + answer.error_message.value_or("");
  }
  std::size_t count() { return controller_.image().quotas().size(); }
};

const metadata::QuotaEntity kBob = {{"user", "bob"}};

TEST_F(ClientQuotasTest, AreSetChangedAndRemoved) {
  EXPECT_EQ(alter(kBob, {set("producer_byte_rate", 1'000), set("request_percentage", 2.5)}),
            "NONE: ");
  EXPECT_EQ(records_, 2u);
  EXPECT_EQ(alter(kBob, {set("producer_byte_rate", 1'000), remove("consumer_byte_rate")}),
            "NONE: ");
  EXPECT_EQ(records_, 0u);  // Nothing new.
  EXPECT_EQ(alter(kBob, {set("producer_byte_rate", 2'000), remove("request_percentage")}),
            "NONE: ");
  EXPECT_EQ(*controller_.image().quotas().find(kBob),
            (metadata::Quotas{{"producer_byte_rate", 2'000}}));
  EXPECT_EQ(alter({{"user", std::nullopt}, {"client-id", "app"}}, {set("consumer_byte_rate", 5)}),
            "NONE: ");
  EXPECT_EQ(count(), 2u);
  EXPECT_EQ(alter(kBob, {remove("producer_byte_rate")}), "NONE: ");
  EXPECT_EQ(count(), 1u);
}

TEST_F(ClientQuotasTest, MistakesAreNamed) {
  const std::vector<Op> good = {set("producer_byte_rate", 1)};
  EXPECT_EQ(alter({}, good), "INVALID_REQUEST: Invalid empty client quota entity");
  EXPECT_EQ(alter({{"host", "a"}}, good),
            "INVALID_REQUEST: Unhandled client quota entity type: host");
  EXPECT_EQ(alter({{"user", ""}}, good), "INVALID_REQUEST: Empty user not supported");
  EXPECT_TRUE(alter({{"ip", "1.2.3.4"}, {"user", "a"}}, good).starts_with("INVALID_REQUEST: "));
  EXPECT_EQ(alter({{"ip", "1.2.3.4"}}, good),
            "INVALID_REQUEST: Invalid configuration key producer_byte_rate");
  EXPECT_EQ(alter(kBob, {set("connection_creation_rate", 1)}),
            "INVALID_REQUEST: Invalid configuration key connection_creation_rate");
  for (const double value : {0.0, -1.0, std::numeric_limits<double>::quiet_NaN()}) {
    EXPECT_EQ(alter(kBob, {set("request_percentage", value)}),
              "INVALID_REQUEST: Quota request_percentage must be greater than 0");
  }
  EXPECT_EQ(alter(kBob, {set("producer_byte_rate", 1.5)}),
            "INVALID_REQUEST: producer_byte_rate cannot be a fractional value.");
  EXPECT_EQ(alter(kBob, {set("producer_byte_rate", 1e19)}),
            "INVALID_REQUEST: Proposed value for producer_byte_rate is too large for a LONG.");
  // One mistake, and nothing of the entity changes.
  EXPECT_TRUE(alter(kBob, {set("consumer_byte_rate", 1), set("x", 1)}).starts_with("INVALID_REQ"));
  EXPECT_EQ(count(), 0u);
}

TEST_F(ClientQuotasTest, AnEntityIsAnsweredOnce) {
  wire::AlterClientQuotasRequest request;
  request.entries = {entry(kBob, {set("producer_byte_rate", 1)}),
                     entry({{"user", "ann"}}, {set("producer_byte_rate", 1)}),
                     entry(kBob, {set("producer_byte_rate", 2)})};
  request.validate_only = true;
  const auto response = serve(request);
  EXPECT_EQ(records_, 0u);
  ASSERT_EQ(response.entries.size(), 2u);
  EXPECT_EQ(response.entries[0].error_code, ErrorCode::kNone);
  EXPECT_EQ(response.entries[1].error_message,
            "Ignoring duplicate entity ClientQuotaEntity(entries={user=bob})");
}

class ReassignmentsTest : public ControllerTest {};

// Another Kafka may have begun what we only list.
TEST_F(ReassignmentsTest, AreListedWhileTheyGoOn) {
  start_broker(1);
  start_broker(2);
  create("t", 2);
  wire::ListPartitionReassignmentsRequest request;
  request.topics = std::nullopt;
  EXPECT_TRUE(serve(request).topics.empty());
  wire::PartitionChangeRecord change;
  change.topic_id = controller_.image().topic("t")->id;
  change.partition_id = PartitionIndex(1);
  const BrokerId now = partition("t", 1).replicas[0];
  const BrokerId next(3 - now.value());
  change.replicas = {now, next};
  change.directories = {directory(now.value()), directory(next.value())};
  change.adding_replicas = {next};
  change.removing_replicas = {now};
  const auto version = metadata::record_version(change, *controller_.image().metadata_version());
  append({{.record = change, .version = version}});
  const auto all = serve(request);
  ASSERT_EQ(all.topics.size(), 1u);
  ASSERT_EQ(all.topics[0].partitions.size(), 1u);
  EXPECT_EQ(all.topics[0].partitions[0].partition_index, PartitionIndex(1));
  EXPECT_EQ(all.topics[0].partitions[0].adding_replicas, std::vector{next});
  EXPECT_EQ(all.topics[0].partitions[0].removing_replicas, std::vector{now});
  auto& wanted = request.topics.emplace().emplace_back();
  wanted.name = base::TopicName("t");
  wanted.partition_indexes = {PartitionIndex(0), PartitionIndex(9)};
  EXPECT_TRUE(serve(request).topics.empty());
  wanted.partition_indexes.emplace_back(1);
  EXPECT_EQ(serve(request).topics, all.topics);
}

}  // namespace
}  // namespace moldau::controller
