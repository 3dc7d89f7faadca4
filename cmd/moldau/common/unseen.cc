#include "cmd/moldau/common/unseen.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "client/admin.h"
#include "client/find_coordinator.h"
#include "client/txn_admin.h"
#include "cmd/moldau/common/kafka_acls.h"
#include "survey/cluster_facts.h"
#include "survey/finding.h"
#include "wire/describe_share_group_offsets_request.h"
#include "wire/describe_share_group_offsets_response.h"
#include "wire/list_groups_request.h"
#include "wire/list_groups_response.h"
#include "wire/list_transactions_request.h"
#include "wire/list_transactions_response.h"
#include "wire/lists_tags.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"
#include "wire/tag_content.h"

namespace moldau::cmd {
namespace {

using client::ClientResult;

std::unexpected<client::ClientError> hidden_by_acls(wire::ErrorCode code, const std::string& what,
                                                    const std::string& resource) {
  return client::fail(code, "this command leaves out " + what + ", because ACLs hide " + resource +
                                "s from you; run it as a user who may describe every " + resource);
}

// `or_else` is a further way out for the user.
rt::Task<ClientResult<void>> check_acls_of_kafka(client::Cluster* cluster,
                                                 metadata::AclResource type, std::string what,
                                                 std::string or_else = "") {
  if (!CO_TRY(co_await kafka_may_hide(cluster, type))) co_return {};
  using enum wire::ErrorCode;
  const auto [code, resource] =
      type == metadata::AclResource::kTopic ? std::pair(kTopicAuthorizationFailed, "topic")
      : type == metadata::AclResource::kGroup
          ? std::pair(kGroupAuthorizationFailed, "group")
          : std::pair(kTransactionalIdAuthorizationFailed, "transactional id");
  co_return client::fail(code, "this command may leave out " + what + ", because ACLs hide " +
                                   resource + "s from you, and Apache Kafka does not say which; " +
                                   "run it as a user who may describe every " + resource + or_else);
}

std::unexpected<client::ClientError> completeness_unknown(wire::ErrorCode code) {
  return client::fail(code, "a broker does not say whether its list is complete (" +
                                wire::to_string(code) + "); run the command again");
}

template <class Response, class Request>
rt::Task<ClientResult<bool>> any_broker_leaves_out(client::Cluster* cluster, Request request) {
  request.unknown_tags.push_back({.tag = wire::kLeftOutTag, .bytes = {}});
  for (const client::BrokerInfo& broker : cluster->brokers()) {
    const auto response = CO_TRY(co_await cluster->call_broker<Response>(broker.id, request));
    if (response.error_code != wire::ErrorCode::kNone)
      co_return completeness_unknown(response.error_code);
    if (wire::has_tag(response.unknown_tags, wire::kLeftOutTag)) co_return true;
  }
  co_return false;
}

template <class Response, class Request>
rt::Task<ClientResult<bool>> coordinator_leaves_out(client::Cluster* cluster, base::GroupId group) {
  const auto found = CO_TRY(co_await client::find_coordinator(
      cluster, client::CoordinatorOf::kGroup, std::vector(1, group.value()),
      cluster->default_deadline()));
  Request request;
  request.groups.push_back({.group_id = group, .topics = std::nullopt});
  request.groups.back().unknown_tags.push_back({.tag = wire::kLeftOutTag, .bytes = {}});
  for (const auto& coordinator : found.coordinators) {
    if (coordinator.error_code != wire::ErrorCode::kNone)
      co_return completeness_unknown(coordinator.error_code);
    if (co_await runs_kafka(cluster, coordinator.node_id)) {
      CO_TRY(co_await check_acls_of_kafka(cluster, metadata::AclResource::kTopic,
                                          "offsets of group " + group.value(),
                                          ", or give `group reset` the topics with --topic"));
    }
    const auto response =
        CO_TRY(co_await cluster->call_broker<Response>(coordinator.node_id, request));
    for (const auto& said : response.groups) {
      if (said.error_code != wire::ErrorCode::kNone)
        co_return completeness_unknown(said.error_code);
      if (wire::has_tag(said.unknown_tags, wire::kLeftOutTag)) co_return true;
    }
  }
  co_return false;
}

}  // namespace

rt::Task<ClientResult<void>> check_hidden_work(client::Cluster* cluster, HiddenWork work) {
  if (!work.is_needed) co_return {};
  survey::ClusterFacts facts;
  CO_TRY(co_await survey::add_hidden_topics(cluster, &facts));
  std::size_t count = 0;
  for (const client::TopicInfo& topic : facts.topics) {
    if (topic.internal && !work.in_internal_topics) continue;
    count += static_cast<std::size_t>(std::ranges::count_if(topic.partitions, work.is_needed));
  }
  if (count > 0) {
    co_return hidden_by_acls(wire::ErrorCode::kTopicAuthorizationFailed,
                             base::counted(count, "partition ", "partitions ") + work.state,
                             "topic");
  }
  // Only a broker of Moldau lists hidden topics, and then it lists all.
  if (!facts.topics.empty() || !co_await has_broker_of_kafka(cluster)) co_return {};
  co_return co_await check_acls_of_kafka(cluster, metadata::AclResource::kTopic,
                                         "partitions " + work.state);
}

rt::Task<ClientResult<void>> check_hidden_offsets(client::Cluster* cluster, base::GroupId group,
                                                  client::OffsetKind kind) {
  const auto ask =
      kind == client::OffsetKind::kShareStart
          ? &coordinator_leaves_out<wire::DescribeShareGroupOffsetsResponse,
                                    wire::DescribeShareGroupOffsetsRequest>
          : &coordinator_leaves_out<wire::OffsetFetchResponse, wire::OffsetFetchRequest>;
  if (!CO_TRY(co_await ask(cluster, group))) co_return {};
  co_return hidden_by_acls(wire::ErrorCode::kTopicAuthorizationFailed,
                           "offsets of group " + group.value(), "topic");
}

rt::Task<ClientResult<void>> check_coordinators(client::Cluster* cluster, Coordinated kind) {
  const bool of_groups = kind == Coordinated::kGroups;
  const std::string name = of_groups ? "__consumer_offsets" : "__transaction_state";
  survey::ClusterFacts facts;
  facts.topics = CO_TRY(co_await client::Admin(*cluster).list_topics());
  std::erase_if(facts.topics, [&](const auto& topic) { return topic.name.view() != name; });
  const bool is_visible = !facts.topics.empty();
  if (!is_visible) CO_TRY(co_await survey::add_hidden_topics(cluster, &facts));
  for (const client::TopicInfo& topic : facts.topics) {
    if (!topic.internal ||
        std::ranges::count(topic.partitions, base::kNoBroker, &client::PartitionInfo::leader) == 0)
      continue;
    co_return client::fail(
        wire::ErrorCode::kCoordinatorNotAvailable,
        std::string("this command may leave out ") + (of_groups ? "groups" : "transactions") +
            ", because a partition of " + (is_visible ? name : "an internal topic") +
            " has no leader; `moldau check` says why");
  }
  co_return {};
}

rt::Task<ClientResult<void>> check_all_groups_listed(client::Cluster* cluster) {
  CO_TRY(co_await check_coordinators(cluster, Coordinated::kGroups));
  const auto hides =
      co_await any_broker_leaves_out<wire::ListGroupsResponse>(cluster, wire::ListGroupsRequest());
  if (CO_TRY(hides))
    co_return hidden_by_acls(wire::ErrorCode::kGroupAuthorizationFailed, "some groups", "group");
  if (!co_await has_broker_of_kafka(cluster)) co_return {};
  co_return co_await check_acls_of_kafka(cluster, metadata::AclResource::kGroup, "some groups");
}

rt::Task<ClientResult<void>> check_all_owners_listed(client::Cluster* cluster,
                                                     std::vector<base::ProducerId> producers) {
  CO_TRY(co_await check_coordinators(cluster, Coordinated::kTransactions));
  wire::ListTransactionsRequest request;
  request.producer_id_filters = std::move(producers);
  request.state_filters = client::TxnFilter::open().states;
  const auto hides =
      co_await any_broker_leaves_out<wire::ListTransactionsResponse>(cluster, std::move(request));
  if (CO_TRY(hides)) {
    co_return hidden_by_acls(wire::ErrorCode::kTransactionalIdAuthorizationFailed,
                             "the owner of a transaction", "transactional id");
  }
  if (!co_await has_broker_of_kafka(cluster)) co_return {};
  co_return co_await check_acls_of_kafka(cluster, metadata::AclResource::kTransactionalId,
                                         "the owner of a transaction");
}

}  // namespace moldau::cmd
