// Order of checks as in KafkaApis.scala and ShareCoordinatorService.java (4.4).
#include "apis/share/share_state_calls.h"

#include <map>
#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/on_partition.h"
#include "base/assert.h"
#include "coordinator/share_host.h"
#include "replication/topic_lookup.h"
#include "rt/call_all.h"
#include "wire/share_tags.h"
#include "wire/topic_entry.h"

namespace moldau::broker {
namespace {

using StateCalls = std::vector<coord::ShareStateCall>;
using StateResults = std::vector<coord::ShareStateResult>;
using StateCallKind = coord::ShareStateCall::Kind;

StateResults same_state_error(std::size_t count, wire::ErrorCode error,
                              const std::string& message = {}) {
  return StateResults(count, {.error = error, .message = message, .state = {}});
}

template <class Request>
StateCalls state_calls_in(const Request& request, StateCallKind kind) {
  StateCalls calls;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      calls.push_back({.kind = kind,
                       .key = {.group = request.group_id,
                               .topic = topic.topic_id,
                               .partition = partition.partition},
                       .state = coord::state_in(partition),
                       .owner = wire::share_owner_in(partition.unknown_tags)});
    }
  }
  return calls;
}

template <class Response, class Request>
Response state_response(const Request& request, const StateResults& results) {
  Response response;
  auto result = results.begin();
  for (const auto& topic : request.topics) {
    auto& told = response.results.emplace_back();
    told.topic_id = topic.topic_id;
    for (const auto& asked : topic.partitions) {
      auto& partition = told.partitions.emplace_back();
      partition.partition = asked.partition;
      partition.error_code = result->error;
      if (result->error == wire::ErrorCode::kNone) {
        coord::put_state(result->state, partition);
      } else {
        partition.error_message =
            result->message.empty() ? std::string(name(result->error)) : result->message;
      }
      ++result;
    }
  }
  return response;
}

template <class Response, class Request>
rt::Task<Response> serve_state_request(ApiContext* shard, RequestContext context, Request request,
                                       StateCallKind kind) {
  // Each call repeats the group's id, which the request has once.
  constexpr std::size_t kRepeatedIdBytesMax = std::size_t{16} << 20;
  std::size_t count = 0;
  bool lacks_partitions = false;
  for (const auto& topic : request.topics) {
    count += topic.partitions.size();
    lacks_partitions = lacks_partitions || topic.partitions.empty();
  }
  if (!shard->authorizer().authorize(context, Operation::kClusterAction, ResourceType::kCluster,
                                     kClusterResource)) {
    co_return state_response<Response>(
        request, same_state_error(count, wire::ErrorCode::kClusterAuthorizationFailed));
  }
  if (lacks_partitions || request.group_id.empty()) co_return Response();
  if (count * request.group_id.view().size() > kRepeatedIdBytesMax) {
    co_return state_response<Response>(request,
                                       same_state_error(count, wire::ErrorCode::kInvalidRequest));
  }
  const StateResults results =
      co_await call_own_share_coordinators(shard, state_calls_in(request, kind));
  co_return state_response<Response>(request, results);
}

template <class Request, class Response>
rt::Task<StateResults> send_state_request(ApiContext* shard, base::BrokerId broker,
                                          StateCalls calls) {
  Request request;
  request.group_id = calls.front().key.group;
  std::map<base::TopicIdPartition, std::size_t> positions;
  for (std::size_t i = 0; i < calls.size(); ++i) positions.emplace(calls[i].key.place(), i);
  ASSERT(positions.size() == calls.size());
  for (const auto& [place, position] : positions) {
    auto& partition =
        wire::entry_of_topic(request.topics, place.topic_id).partitions.emplace_back();
    partition.partition = place.partition;
    coord::put_state(calls[position].state, partition);
    partition.unknown_tags = wire::share_owner_tags(calls[position].owner);
  }
  const auto response =
      co_await shard->replicas().brokers().template call<Response>(broker, std::move(request));
  StateResults results = same_state_error(
      calls.size(), wire::ErrorCode::kNetworkException,
      "Broker " + std::to_string(broker.value()) + ", the share coordinator, has not responded.");
  if (!response) {
    if (response.error().kind == client::ClientErrorKind::kStopped) co_return results;
    shard->peer_log().write(base::LogLevel::kWarn,
                            "cannot reach the share coordinator on broker {}: {}",
                            {broker.value(), response.error().message});
    co_return results;
  }
  for (const auto& topic : response->results) {
    for (const auto& partition : topic.partitions) {
      const auto found =
          positions.find({.topic_id = topic.topic_id, .partition = partition.partition});
      if (found == positions.end()) continue;
      results[found->second] = {.error = partition.error_code,
                                .message = partition.error_message.value_or(""),
                                .state = coord::state_in(partition)};
    }
  }
  co_return results;
}

}  // namespace

rt::Task<StateResults> call_own_share_coordinators(ApiContext* shard, StateCalls calls) {
  StateResults results = same_state_error(calls.size(), wire::ErrorCode::kNotCoordinator);
  const ImagePtr image = shard->image();
  const metadata::Topic* topic = image->topic(kShareStateTopic);
  if (topic == nullptr) co_return results;
  struct OfLoop {
    std::vector<std::size_t> positions;
    std::vector<PlacedShareCall> calls;
  };
  std::map<std::size_t, OfLoop> by_loop;
  const auto partitions = static_cast<std::int32_t>(topic->partitions.size());
  for (std::size_t i = 0; i < calls.size(); ++i) {
    const auto at = locate(*shard, topic, wire::ErrorCode::kNotCoordinator,
                           coord::partition_of_share_key(calls[i].key, partitions));
    if (!at) continue;
    OfLoop& part = by_loop[at->shard->loop().index()];
    part.positions.push_back(i);
    part.calls.push_back({.coordinator = at->id, .call = std::move(calls[i])});
  }
  rt::CallAll<StateResults> asked(shard->loop());
  for (auto& [index, part] : by_loop) {
    ApiContext& there = shard->broker().shard(index);
    asked.add(there.loop(), there.share_coordinators().serve(std::move(part.calls)));
  }
  std::vector<StateResults> of_loops = co_await asked;
  auto of_loop = of_loops.begin();
  for (const auto& [index, part] : by_loop) {
    for (std::size_t i = 0; i < part.positions.size(); ++i) {
      results[part.positions[i]] = std::move((*of_loop)[i]);
    }
    ++of_loop;
  }
  co_return results;
}

[[clang::coro_wrapper]] rt::Task<StateResults> call_share_coordinators_of(ApiContext* shard,
                                                                          base::BrokerId broker,
                                                                          StateCalls calls) {
  switch (calls.front().kind) {
    case StateCallKind::kInitialize:
      return send_state_request<wire::InitializeShareGroupStateRequest,
                                wire::InitializeShareGroupStateResponse>(shard, broker,
                                                                         std::move(calls));
    case StateCallKind::kRead:
      return send_state_request<wire::ReadShareGroupStateRequest,
                                wire::ReadShareGroupStateResponse>(shard, broker, std::move(calls));
    case StateCallKind::kWrite:
      return send_state_request<wire::WriteShareGroupStateRequest,
                                wire::WriteShareGroupStateResponse>(shard, broker,
                                                                    std::move(calls));
    case StateCallKind::kDelete:
      return send_state_request<wire::DeleteShareGroupStateRequest,
                                wire::DeleteShareGroupStateResponse>(shard, broker,
                                                                     std::move(calls));
    case StateCallKind::kSummarize:
      return send_state_request<wire::ReadShareGroupStateSummaryRequest,
                                wire::ReadShareGroupStateSummaryResponse>(shard, broker,
                                                                          std::move(calls));
  }
  UNREACHABLE();
}

[[clang::coro_wrapper]] rt::Task<wire::InitializeShareGroupStateResponse>
handle_initialize_share_state(ApiContext* shard, RequestContext context,
                              wire::InitializeShareGroupStateRequest request) {
  return serve_state_request<wire::InitializeShareGroupStateResponse>(
      shard, std::move(context), std::move(request), StateCallKind::kInitialize);
}

[[clang::coro_wrapper]] rt::Task<wire::ReadShareGroupStateResponse> handle_read_share_state(
    ApiContext* shard, RequestContext context, wire::ReadShareGroupStateRequest request) {
  return serve_state_request<wire::ReadShareGroupStateResponse>(
      shard, std::move(context), std::move(request), StateCallKind::kRead);
}

[[clang::coro_wrapper]] rt::Task<wire::WriteShareGroupStateResponse> handle_write_share_state(
    ApiContext* shard, RequestContext context, wire::WriteShareGroupStateRequest request) {
  return serve_state_request<wire::WriteShareGroupStateResponse>(
      shard, std::move(context), std::move(request), StateCallKind::kWrite);
}

[[clang::coro_wrapper]] rt::Task<wire::DeleteShareGroupStateResponse> handle_delete_share_state(
    ApiContext* shard, RequestContext context, wire::DeleteShareGroupStateRequest request) {
  return serve_state_request<wire::DeleteShareGroupStateResponse>(
      shard, std::move(context), std::move(request), StateCallKind::kDelete);
}

[[clang::coro_wrapper]] rt::Task<wire::ReadShareGroupStateSummaryResponse>
handle_summarize_share_state(ApiContext* shard, RequestContext context,
                             wire::ReadShareGroupStateSummaryRequest request) {
  return serve_state_request<wire::ReadShareGroupStateSummaryResponse>(
      shard, std::move(context), std::move(request), StateCallKind::kSummarize);
}

}  // namespace moldau::broker
