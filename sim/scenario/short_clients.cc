#include "sim/scenario/short_clients.h"

#include <chrono>
#include <utility>

#include "base/result.h"
#include "client/find_coordinator.h"
#include "client/group_admin.h"
#include "client/group_member.h"
#include "client/transactional_producer.h"
#include "wire/consumer_group_heartbeat_request.h"
#include "wire/consumer_group_heartbeat_response.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::sim {
namespace {

// The least transaction.max.timeout.ms of any scenario.
constexpr base::Milliseconds32 kShortTransactionTimeout{10'000};

client::ClientResult<void> done_unless(const client::TopicOutcome& outcome, wire::ErrorCode done) {
  if (outcome.result || outcome.result.error().code == done) return {};
  return std::unexpected(outcome.result.error());
}

client::ClientResult<void> result_of_code(std::string_view api, wire::ErrorCode code) {
  if (code == wire::ErrorCode::kNone) return {};
  return client::fail(code,
                      std::string(api) + " gives " + std::to_string(std::to_underlying(code)));
}

template <class Attempt>
ShortClient with_retries(client::Cluster* cluster, Attempt attempt) {
  for (const base::Instant deadline = cluster->default_deadline();;) {
    auto result = co_await attempt();
    if (result || !client::Cluster::worth_retrying(result.error())) co_return result;
    if (!co_await cluster->pause(std::chrono::milliseconds(100), deadline)) co_return result;
  }
}

template <class Producer>
ShortClient send_short_load(rt::Loop* loop, Producer* producer, ShortLoad load) {
  for (const ShortLoad::Record& one : load.records) {
    record::NewRecord made{.timestamp = loop->wall_now() - load.age.count(),
                           .key = base::as_bytes(one.key)};
    if (one.value) made.value = base::as_bytes(*one.value);
    CO_TRY(co_await producer->send(base::TopicName(load.topic), made,
                                   base::PartitionIndex(one.partition)));
  }
  co_return co_await producer->flush();
}

ShortClient send_first_heartbeat(client::Cluster* cluster, std::string group, std::string topic) {
  std::vector<std::string> keys{group};
  const auto found = CO_TRY(co_await client::find_coordinator(
      cluster, client::CoordinatorOf::kGroup, std::move(keys), cluster->default_deadline()));
  CO_TRY(result_of_code("FindCoordinator", found.coordinators.at(0).error_code));
  wire::ConsumerGroupHeartbeatRequest request;
  request.group_id = base::GroupId(group);
  request.member_id = "only";
  request.rebalance_timeout_ms = std::chrono::minutes(5);
  request.subscribed_topic_names.emplace().emplace_back(topic);
  request.topic_partitions.emplace();
  const auto response = CO_TRY(co_await cluster->call_broker<wire::ConsumerGroupHeartbeatResponse>(
      found.coordinators.at(0).node_id, std::move(request)));
  co_return result_of_code("ConsumerGroupHeartbeat", response.error_code);
}

ShortClient send_first_fetch(client::Cluster* cluster, base::TopicName name) {
  cluster->mark_stale(name);
  const client::TopicInfo topic = CO_TRY(co_await cluster->topic(name));
  wire::FetchRequest request{.session_epoch = 0};
  request.topics.emplace_back().topic_id = topic.id;
  request.topics.front().partitions.emplace_back();
  const auto response = CO_TRY(co_await cluster->call_broker<wire::FetchResponse>(
      topic.partitions.at(0).leader, std::move(request)));
  CO_TRY(result_of_code("Fetch", response.error_code));
  if (response.session_id != 0) co_return {};
  co_return client::fail(client::ClientErrorKind::kBroker, "Fetch gives no session");
}

}  // namespace

ShortClient ensure_topic(client::Cluster* cluster, client::NewTopic topic) {
  client::Admin admin(*cluster);
  std::vector<client::NewTopic> topics{std::move(topic)};
  const auto outcomes = CO_TRY(co_await admin.create_topics(std::move(topics)));
  co_return done_unless(outcomes.at(0), wire::ErrorCode::kTopicAlreadyExists);
}

ShortClient drop_topic(client::Cluster* cluster, std::string topic) {
  client::Admin admin(*cluster);
  std::vector<base::TopicName> names{base::TopicName(topic)};
  const auto outcomes = CO_TRY(co_await admin.delete_topics(std::move(names)));
  co_return done_unless(outcomes.at(0), wire::ErrorCode::kUnknownTopicOrPartition);
}

ShortClient produce_once(client::Cluster* cluster, ShortLoad load) {
  client::Producer producer(*cluster, {});
  auto result = co_await send_short_load(&cluster->loop(), &producer, std::move(load));
  co_await producer.close();
  co_return result;
}

ShortClient transact_once(client::Cluster* cluster, std::string id, ShortLoad load, Ending ending) {
  client::TransactionalProducer producer(
      *cluster, {.id = base::TransactionalId(id), .timeout = kShortTransactionTimeout});
  auto result = co_await producer.init();
  if (result) result = co_await send_short_load(&cluster->loop(), &producer, std::move(load));
  if (result && ending == Ending::kCommit) result = co_await producer.commit();
  if (result && ending == Ending::kAbort) result = co_await producer.abort();
  co_await producer.close();
  co_return result;
}

ShortClient commit_once(client::Cluster* cluster, std::string group, std::string topic,
                        base::Offset offset) {
  client::GroupAdmin admin(*cluster);
  const std::vector<client::CommittedOffset> offsets{
      {.partition = {base::TopicName(topic), base::PartitionIndex(0)}, .offset = offset}};
  co_return co_await with_retries(cluster, [&] [[clang::coro_wrapper]] () {
    return admin.commit(base::GroupId(group), offsets);
  });
}

ShortClient join_classic_once(client::Cluster* cluster, std::string group, std::string topic) {
  const base::TopicName name(topic);
  client::GroupMember member(*cluster, {.group = base::GroupId(group), .topics = {name}});
  const std::vector<client::GroupOffset> offsets{
      {.partition = {name, base::PartitionIndex(0)}, .offset = base::Offset(0)}};
  auto result = co_await member.join();
  if (result)
    result = co_await with_retries(
        cluster, [&] [[clang::coro_wrapper]] () { return member.commit(offsets); });
  co_await member.close();
  co_return result;
}

ShortClient join_consumer_once(client::Cluster* cluster, std::string group, std::string topic) {
  co_return co_await with_retries(cluster, [&] [[clang::coro_wrapper]] () {
    return send_first_heartbeat(cluster, group, topic);
  });
}

ShortClient open_session_once(client::Cluster* cluster, std::string topic) {
  const base::TopicName name(topic);
  co_return co_await with_retries(
      cluster, [&] [[clang::coro_wrapper]] () { return send_first_fetch(cluster, name); });
}

}  // namespace moldau::sim
