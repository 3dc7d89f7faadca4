// The consumer protocol and offsets in transactions as a client meets them: requests to a whole
// simulated node, through a loss of power. What the coordinator decides is tested in coord.
#include "apis/groups/consumer_groups.h"

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "apis/handlers.h"
#include "node/node_test.h"
#include "wire/add_offsets_to_txn_request.h"
#include "wire/add_offsets_to_txn_response.h"
#include "wire/end_txn_request.h"
#include "wire/end_txn_response.h"

namespace moldau::broker {
namespace {

class DeniesNames final : public Authorizer {
 public:
  [[nodiscard]] bool authorize(const RequestContext&, Operation, ResourceType,
                               std::string_view name) const override {
    return !names.contains(name);
  }
  [[nodiscard]] bool authorize_any(const RequestContext&, Operation, ResourceType) const override {
    return true;
  }

  std::set<std::string, std::less<>> names;
};

class ConsumerGroupRequests : public ServingNodeTest {
 protected:
  using Error = wire::ErrorCode;
  using Pulse = wire::ConsumerGroupHeartbeatRequest;
  using PulseResponse = wire::ConsumerGroupHeartbeatResponse;

  void SetUp() override {
    guards_.authorizer = &denied_;
    properties_.set("offsets.topic.num.partitions", "2");
    properties_.set("transaction.state.log.num.partitions", "2");
    ServingNodeTest::SetUp();
    client_ = connect(9092);
    topic_id_ = create_topic("orders");
    find_coordinator(0);
  }
  void TearDown() override {
    sim::run_task(world_, loop(), client_->close_and_join());
    client_.reset();
    ServingNodeTest::TearDown();
  }
  void lose_power() {
    node_.crash(sim::CrashKind::kPower);
    client_.reset();
    channel_.reset();
    broker_.reset();
    node_.restart();
    serve();
    client_ = connect(9092);
    world_.run_for(1s);
  }

  template <class Response, class Request>
  Response ask(Request request, std::int16_t version = Request::kStableVersion) {
    auto response = run(client_->call_at<Response>(std::move(request), version));
    EXPECT_TRUE(response.has_value()) << response.error().message;
    return response ? std::move(*response) : Response{};
  }
  base::TopicId create_topic(const std::string& name) {
    wire::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName(name);
    topic.num_partitions = 2;
    topic.replication_factor = 1;
    const auto created = call<wire::CreateTopicsResponse>(std::move(request));
    world_.run_for(1s);
    return created.topics.at(0).topic_id;
  }
  void find_coordinator(std::int8_t type) {
    wire::FindCoordinatorRequest request;
    request.key_type = type;
    request.coordinator_keys = {"any"};
    ask<wire::FindCoordinatorResponse>(std::move(request));
    world_.run_for(1s);
  }

  [[nodiscard]] Pulse pulse_of(std::int32_t epoch) const {
    Pulse request;
    request.group_id = group_;
    request.member_id = "one";
    request.member_epoch = epoch;
    request.rebalance_timeout_ms = base::Milliseconds32(60'000);
    request.subscribed_topic_names = {{base::TopicName("orders")}};
    request.topic_partitions.emplace();
    return request;
  }
  wire::ConsumerGroupDescribeResponse::DescribedGroup describe() {
    wire::ConsumerGroupDescribeRequest request;
    request.group_ids = {group_};
    return ask<wire::ConsumerGroupDescribeResponse>(std::move(request)).groups.at(0);
  }

  void begin_producer() {
    find_coordinator(1);
    wire::InitProducerIdRequest request;
    request.transactional_id = id_;
    request.transaction_timeout_ms = base::Milliseconds32(60'000);
    producer_ = ask<wire::InitProducerIdResponse>(std::move(request));
    ASSERT_EQ(producer_.error_code, Error::kNone);
  }
  template <class Request>
  [[nodiscard]] Request of_producer() const {
    Request request;
    request.transactional_id = id_;
    request.producer_id = producer_.producer_id;
    request.producer_epoch = producer_.producer_epoch;
    if constexpr (requires { request.group_id; }) request.group_id = group_;
    return request;
  }
  Error stage(std::int64_t offset, std::int16_t version) {
    auto request = of_producer<wire::TxnOffsetCommitRequest>();
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("orders");
    topic.topic_id = topic_id_;
    topic.partitions.emplace_back().committed_offset = base::Offset(offset);
    const auto response = ask<wire::TxnOffsetCommitResponse>(std::move(request), version);
    return response.topics.at(0).partitions.at(0).error_code;
  }
  // From version 5 each transaction has an epoch of its own.
  void end_transaction(bool commit, std::int16_t version) {
    auto request = of_producer<wire::EndTxnRequest>();
    request.committed = commit;
    const auto response = ask<wire::EndTxnResponse>(std::move(request), version);
    EXPECT_EQ(response.error_code, Error::kNone);
    if (version >= 5) producer_.producer_epoch = response.producer_epoch;
    world_.run_for(1s);
  }
  // "unstable" while a transaction has an offset of the partition.
  std::string stable_offset() {
    wire::OffsetFetchRequest request;
    request.group_id = group_;
    request.require_stable = true;
    auto& topic = request.topics.emplace().emplace_back();
    topic.name = base::TopicName("orders");
    topic.partition_indexes.emplace_back(0);
    const auto response = ask<wire::OffsetFetchResponse>(std::move(request), 7);
    const auto& partition = response.topics.at(0).partitions.at(0);
    if (partition.error_code == Error::kUnstableOffsetCommit) return "unstable";
    return std::to_string(partition.committed_offset.value());
  }

  DeniesNames denied_;
  std::unique_ptr<client::Channel> client_;
  base::GroupId group_{"billing"};
  base::TopicId topic_id_;
  base::TransactionalId id_{"biller"};
  wire::InitProducerIdResponse producer_;
};

TEST_F(ConsumerGroupRequests, AMemberKeepsItsPartitionsAndFollowsTheGroupsSettings) {
  const PulseResponse joined = ask<PulseResponse>(pulse_of(0));
  ASSERT_TRUE(joined.assignment.has_value()) << wire::to_string(joined.error_code);
  EXPECT_EQ(joined.assignment->topic_partitions.at(0).topic_id, topic_id_);
  wire::IncrementalAlterConfigsRequest change;
  auto& resource = change.resources.emplace_back();
  resource.resource_type = static_cast<std::int8_t>(metadata::ResourceType::kGroup);
  resource.resource_name = group_.value();
  resource.configs.emplace_back().name = "consumer.heartbeat.interval.ms";
  resource.configs.back().value = "7000";
  ask<wire::IncrementalAlterConfigsResponse>(std::move(change));
  world_.run_for(1s);
  EXPECT_EQ(ask<PulseResponse>(pulse_of(joined.member_epoch)).heartbeat_interval_ms, 7s);

  lose_power();
  const PulseResponse again = ask<PulseResponse>(pulse_of(joined.member_epoch));
  EXPECT_EQ(again.member_epoch, joined.member_epoch);
  EXPECT_EQ(again.heartbeat_interval_ms, 7s);
  EXPECT_EQ(describe().members.at(0).assignment.topic_partitions.at(0).partitions.size(), 2U);
}

TEST_F(ConsumerGroupRequests, TopicsThatAClientMayNotDescribeStayHidden) {
  create_topic("orders-secret");
  denied_.names = {"orders-secret"};
  Pulse request = pulse_of(0);
  request.subscribed_topic_names = {{base::TopicName("orders-secret")}};
  EXPECT_EQ(ask<PulseResponse>(request).error_code, Error::kTopicAuthorizationFailed);
  request.subscribed_topic_names.reset();
  request.subscribed_topic_regex = "orders.*";
  ask<PulseResponse>(request);
  EXPECT_EQ(describe().members.at(0).assignment.topic_partitions.size(), 1U);
  denied_.names = {"orders"};
  EXPECT_EQ(describe().error_code, Error::kTopicAuthorizationFailed);
  EXPECT_TRUE(describe().members.empty());
}

TEST_F(ConsumerGroupRequests, AreRefusedWithTheRemedyWhileTheProtocolIsOff) {
  wire::UpdateFeaturesRequest lower;
  auto& update = lower.feature_updates.emplace_back();
  update.feature = "group.version";
  update.upgrade_type = 2;
  EXPECT_EQ(call<wire::UpdateFeaturesResponse>(std::move(lower)).error_code, Error::kNone);
  world_.run_for(1s);
  EXPECT_EQ(ask<PulseResponse>(pulse_of(0)).error_code, Error::kUnsupportedVersion);
  EXPECT_EQ(describe().error_code, Error::kUnsupportedVersion);
  EXPECT_TRUE(log_.contains("Raise the cluster's feature group.version to 1")) << log_;
}

TEST_F(ConsumerGroupRequests, EachVersionStagesOffsetsUntilTheTransactionEnds) {
  begin_producer();
  std::string committed = "-1";
  for (std::int16_t version = 0; version <= wire::TxnOffsetCommitRequest::kMaxVersion; ++version) {
    for (const bool commit : {true, false}) {
      if (version < 5)
        ask<wire::AddOffsetsToTxnResponse>(of_producer<wire::AddOffsetsToTxnRequest>());
      EXPECT_EQ(stage(commit ? version : 99, version), Error::kNone) << version;
      EXPECT_EQ(stable_offset(), "unstable");
      end_transaction(commit, version < 5 ? 4 : 5);
      if (commit) committed = std::to_string(version);
      EXPECT_EQ(stable_offset(), committed);
    }
  }
  lose_power();
  EXPECT_EQ(stable_offset(), committed);
}

TEST_F(ConsumerGroupRequests, StagedOffsetsWaitForTheirMarkerThroughALossOfPower) {
  begin_producer();
  EXPECT_EQ(stage(8, 5), Error::kNone);
  lose_power();
  EXPECT_EQ(stable_offset(), "unstable");
  end_transaction(true, 5);
  EXPECT_EQ(stable_offset(), "8");
}

TEST_F(ConsumerGroupRequests, OffsetsOutsideATransactionAreRefused) {
  begin_producer();
  EXPECT_EQ(stage(1, 3), Error::kInvalidTxnState);
  EXPECT_EQ(stage(1, 4), Error::kTransactionAbortable);
  const wire::InitProducerIdResponse zombie = producer_;
  begin_producer();
  producer_ = zombie;
  EXPECT_EQ(stage(1, 5), Error::kInvalidProducerEpoch);
  denied_.names = {"orders"};
  EXPECT_EQ(stage(1, 6), Error::kTopicAuthorizationFailed);
  denied_.names = {"billing"};
  EXPECT_EQ(stage(1, 6), Error::kGroupAuthorizationFailed);
  denied_.names.clear();
  EXPECT_EQ(stable_offset(), "-1");
}

}  // namespace
}  // namespace moldau::broker
