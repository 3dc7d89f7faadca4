// Asking the coordinator of a group: it is on the loop of the partition of __consumer_offsets that
// keeps the group, or on another broker. Called on the loop of the connection.
#pragma once

#include <expected>
#include <utility>

#include "apis/api_context.h"
#include "apis/may.h"
#include "apis/on_partition.h"
#include "base/ids.h"
#include "coordinator/group_driver.h"
#include "coordinator/group_host.h"
#include "rt/call.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/error_code.h"

namespace moldau::broker {

// kNotCoordinator when it is not on this broker, also before __consumer_offsets exists.
[[nodiscard]] std::expected<Located, wire::ErrorCode> locate_coordinator(
    ApiContext& asking, const base::GroupId& group);

[[nodiscard]] GroupCaller caller_of(const RequestContext& context);

// On the loop of the partition.
template <class Request, class... Terms>
rt::Task<GroupResponse<Request>> serve_group(ApiContext& shard, base::TopicIdPartition id,
                                             GroupCaller caller, Request request, Terms... terms) {
  GroupDriver* driver = shard.groups().find(id);
  if (driver == nullptr) {
    co_return coord::refusal(request, caller.version, wire::ErrorCode::kNotCoordinator);
  }
  co_return co_await driver->serve(std::move(caller), std::move(request), terms...);
}

template <class Request, class... Terms>
rt::Task<GroupResponse<Request>> ask_coordinator(ApiContext& shard, RequestContext context,
                                                 Request request, Terms... terms) {
  const auto place = locate_coordinator(shard, request.group_id);
  if (!place) co_return coord::refusal(request, context.api_version, place.error());
  ApiContext& there = *place->shard;
  co_return co_await rt::call(
      shard.loop(), there.loop(),
      serve_group(there, place->id, caller_of(context), std::move(request), terms...));
}

}  // namespace moldau::broker
