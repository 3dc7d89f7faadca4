// Everything that a client can store counts against moldau.metadata.bytes.
#include "controller/internal/stored_bytes.h"

#include <functional>
#include <set>

#include "controller/internal/controller_fixture.h"
#include "controller/internal/state.h"
#include "wire/registry.h"

namespace moldau::controller {
namespace {

class MetadataLimit : public ControllerTest {
 protected:
  static constexpr std::int64_t kMax = 256 << 10;
  // Stores the nth thing of its kind.
  using Store = std::function<ErrorCode(int)>;

  static Settings with_limit() {
    Settings with = settings();
    with.controller.metadata_bytes_max = kMax;
    with.tokens.lifetime_max = with.tokens.renewal = with.tokens.sweep_interval = seconds(3600);
    with.tokens.secret = decltype(with.tokens.secret)("key");
    return with;
  }
  MetadataLimit() : ControllerTest(with_limit()) {
    start_broker(1);
    create("t", 1);
  }

  static std::string long_name(int n) { return std::to_string(n) + std::string(200, 'x'); }

  ErrorCode add_topic(int n) {
    wire::CreateTopicsRequest request{.validate_only = validate_only_};
    request.topics.push_back(
        {.name = base::TopicName(long_name(n)), .num_partitions = 1, .replication_factor = 1});
    return serve(request).topics.at(0).error_code;
  }
  ErrorCode add_partition(int n) {
    wire::CreatePartitionsRequest request{.validate_only = validate_only_};
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("t");
    topic.count = n + 2;
    topic.assignments.reset();
    return serve(request).results.at(0).error_code;
  }
  template <class Request>
  ErrorCode set_group_setting(int n) {
    Request request{.validate_only = validate_only_};
    auto& resource = request.resources.emplace_back();
    resource.resource_type = std::to_underlying(metadata::ResourceType::kGroup);
    resource.resource_name = long_name(n);
    resource.configs.push_back({.name = "consumer.session.timeout.ms", .value = "50000"});
    return serve(request).responses.at(0).error_code;
  }
  ErrorCode add_acl(int n) {
    wire::CreateAclsRequest request;
    request.creations.push_back({.resource_type = 2,
                                 .resource_name = long_name(n),
                                 .resource_pattern_type = 3,
                                 .principal = "User:a",
                                 .host = "*",
                                 .operation = 3,
                                 .permission_type = 3});
    return serve(request).results.at(0).error_code;
  }
  ErrorCode set_quota(int n, bool remove = false) {
    wire::AlterClientQuotasRequest request{.validate_only = validate_only_};
    auto& entry = request.entries.emplace_back();
    entry.entity.push_back({.entity_type = "user", .entity_name = long_name(n)});
    entry.ops.push_back({.key = "producer_byte_rate", .value = 1024, .remove = remove});
    return serve(request).entries.at(0).error_code;
  }
  ErrorCode set_password(int n, const std::string& salt = "salt") {
    wire::AlterUserScramCredentialsRequest request;
    request.upsertions.push_back({.name = long_name(n),
                                  .mechanism = 1,
                                  .iterations = 4096,
                                  .salt = base::SharedBytes::copy_of(salt),
                                  .salted_password = base::SharedBytes::copy_of("salted")});
    return serve(request).results.at(0).error_code;
  }
  ErrorCode add_token(int owner) {
    SentBy<wire::CreateDelegationTokenRequest> request;
    request.principal = "User:" + std::to_string(owner);
    return serve(request).error_code;
  }
  ErrorCode add_link(int n) {
    wire::ChangeLinksRequest request;
    auto& change = request.changes.emplace_back();
    change.of_link = true;
    change.validate_only = validate_only_;
    change.name = "link" + std::to_string(n);
    change.settings.push_back({.name = "source", .value = std::string(4'000, 's')});
    return serve(request).results.at(0).error_code;
  }

  std::map<std::string_view, Store> stores() {
    return {
        {"AlterClientQuotas", [this](int n) { return set_quota(n); }},
        {"AlterConfigs", [this](int n) { return set_group_setting<wire::AlterConfigsRequest>(n); }},
        {"AlterUserScramCredentials", [this](int n) { return set_password(n); }},
        {"ChangeLinks", [this](int n) { return add_link(n); }},
        {"CreateAcls", [this](int n) { return add_acl(n); }},
        {"CreateDelegationToken", [this](int n) { return add_token(n); }},
        {"CreatePartitions", [this](int n) { return add_partition(n); }},
        {"CreateTopics", [this](int n) { return add_topic(n); }},
        {"IncrementalAlterConfigs",
         [this](int n) { return set_group_setting<wire::IncrementalAlterConfigsRequest>(n); }}};
  }

  // How many were stored before the refusal.
  int fill(const Store& store, int first = 0) {
    for (int n = 0; n < 1'000; ++n) {
      const ErrorCode error = store(first + n);
      if (error == ErrorCode::kNone) continue;
      EXPECT_EQ(error, ErrorCode::kPolicyViolation);
      EXPECT_EQ(records_, 0U);
      return n;
    }
    ADD_FAILURE() << "nothing was refused";
    return 0;
  }
  void expect_counted_as_in_snapshot() {
    EXPECT_EQ(controller_.stored_bytes(), state_of(controller_.image(), next_).used_bytes());
  }

  bool validate_only_ = false;
};

// They read, delete, replace what is there, or change what only nodes and operators own.
const std::set<std::string_view> kApisThatStoreNothing = {
    // clang-format off
    "AddRaftVoter", "AllocateProducerIds", "AlterPartition", "AlterPartitionReassignments",
    "ApiVersions", "AssignReplicasToDirs", "BeginQuorumEpoch", "BrokerHeartbeat",
    "BrokerRegistration", "ControllerRegistration", "DeleteAcls", "DeleteTopics", "DescribeAcls",
    "DescribeCluster", "DescribeConfigs", "DescribeDelegationToken", "DescribeQuorum",
    "DescribeUserScramCredentials", "ElectLeaders", "EndQuorumEpoch", "Envelope",
    "ExpireDelegationToken", "Fetch", "FetchSnapshot", "ListPartitionReassignments",
    "RemoveRaftVoter", "RenewDelegationToken", "SaslAuthenticate", "SaslHandshake",
    "UnregisterBroker", "UnregisterController", "UpdateFeatures", "UpdateRaftVoter", "Vote"
    // clang-format on
};

TEST_F(MetadataLimit, EachApiOfTheControllerStoresNothingOrIsRefusedAtTheLimit) {
  const std::map<std::string_view, Store> storing = stores();
  const metadata::Image empty = controller_.image();
  std::size_t filled = 0;
  for (const wire::ApiInfo& api : wire::all_apis()) {
    if (!api.on_controller || kApisThatStoreNothing.contains(api.name)) continue;
    SCOPED_TRACE(api.name);
    if (!storing.contains(api.name)) {
      ADD_FAILURE()
          << "add the API to stores() and call View::admit(), or say that it stores nothing";
      continue;
    }
    EXPECT_GT(fill(storing.at(api.name)), 10);
    EXPECT_LE(controller_.stored_bytes(), kMax);
    expect_counted_as_in_snapshot();
    ++filled;
    controller_.deactivate();
    ASSERT_TRUE(controller_.load(empty, next_ - 1));
    activate();
  }
  EXPECT_EQ(filled, storing.size());
}

TEST_F(MetadataLimit, ARequestThatOnlyValidatesGetsTheErrorButCountsAsNoRefusal) {
  for (const std::string_view api :
       {"CreateTopics", "CreatePartitions", "AlterConfigs", "IncrementalAlterConfigs",
        "AlterClientQuotas", "ChangeLinks"}) {
    SCOPED_TRACE(api);
    const Store store = stores().at(api);
    validate_only_ = false;
    const int stored = fill(store);
    EXPECT_TRUE(controller_.take_full_limits().bytes);
    validate_only_ = true;
    EXPECT_EQ(store(stored), ErrorCode::kPolicyViolation);
    EXPECT_FALSE(controller_.take_full_limits().bytes);
  }
}

TEST_F(MetadataLimit, TopicsLeaveRoomToAdministratorsAndDeletingGivesItBack) {
  const std::int64_t before = controller_.stored_bytes();
  ASSERT_EQ(create_error("large", 40, 1, {{"retention.ms", "1000"}}), "NONE: ");
  fill(stores().at("CreateTopics"));
  EXPECT_TRUE(create_error("more", 5).contains("raise moldau.metadata.bytes"));
  EXPECT_GT(fill(stores().at("CreateAcls")), 5);

  wire::DeleteAclsRequest all_acls;
  all_acls.filters.push_back({.resource_type_filter = 1,
                              .resource_name_filter = std::nullopt,
                              .pattern_type_filter = 1,
                              .principal_filter = std::nullopt,
                              .host_filter = std::nullopt,
                              .operation = 1,
                              .permission_type = 1});
  serve(all_acls);
  wire::DeleteTopicsRequest all_topics;
  for (const auto& [name, id] : controller_.image().topic_names()) {
    if (name != "t") all_topics.topic_names.emplace_back(name);
  }
  serve(all_topics);
  EXPECT_EQ(controller_.stored_bytes(), before);
}

TEST_F(MetadataLimit, BeyondItReplayAndWhatTheClusterNeedsGoOn) {
  ASSERT_EQ(set_password(0), ErrorCode::kNone);
  ASSERT_EQ(set_quota(0), ErrorCode::kNone);
  append({{.record = wire::ConfigRecord{.resource_type = 32,
                                        .resource_name = "old",
                                        .name = "key",
                                        .value = std::string(30'000, 'v')},
           .version = 0},
          {.record = wire::ConfigRecord{.resource_type = 32,
                                        .resource_name = std::string(30'000, 'g'),
                                        .name = "key",
                                        .value = std::string(30'000, 'v')},
           .version = 0}});
  ASSERT_GT(controller_.stored_bytes(), kMax);
  EXPECT_EQ(add_acl(0), ErrorCode::kPolicyViolation);
  EXPECT_EQ(set_password(0, std::string(500, 's')), ErrorCode::kNone);
  EXPECT_EQ(set_quota(0, true), ErrorCode::kNone);
  start_broker(2);
  EXPECT_EQ(create_error("__consumer_offsets", 50), "NONE: ");
  EXPECT_TRUE(beat(1, true).is_fenced);
  expect_counted_as_in_snapshot();
}

TEST_F(MetadataLimit, MoreBrokersMakeRoomForMorePartitions) {
  const int on_one = fill(stores().at("CreatePartitions"));
  start_broker(2);
  EXPECT_GT(fill(stores().at("CreatePartitions"), on_one), on_one / 2);
  expect_counted_as_in_snapshot();
}

TEST_F(MetadataLimit, OneOwnerTakesAPartOfTheTokensAndTokensAPartOfAll) {
  const int of_one = fill([this](int) { return add_token(1); });
  EXPECT_GT(of_one, 0);
  const int of_others = fill([this](int n) { return add_token(n); }, 2);
  EXPECT_GE(of_others, 2 * of_one);
  EXPECT_LT(controller_.stored_bytes(), kMax / 3);
}

}  // namespace
}  // namespace moldau::controller
