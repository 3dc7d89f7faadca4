#include "balancer/usage.h"

#include <algorithm>
#include <functional>

#include "wire/balancing_tags.h"

namespace moldau::balancer {

void Usage::set_replicas(Sizes sizes) {
  if (sizes.size() > kReportedReplicasMax) {
    std::ranges::nth_element(sizes, sizes.begin() + kReportedReplicasMax - 1, std::greater(),
                             &Sizes::value_type::second);
    const auto others = std::ssize(sizes) - static_cast<std::int64_t>(kReportedReplicasMax);
    for (std::size_t i = kReportedReplicasMax; i < sizes.size(); ++i) {
      mean_other_bytes += sizes[i].second / others;
    }
    sizes.resize(kReportedReplicasMax);
    other_bytes = sizes.back().second;
  }
  std::erase_if(sizes, [](const auto& size) { return size.second == 0; });
  largest.insert(sizes.begin(), sizes.end());
}

wire::UnknownTag balancing_tag(const std::optional<UsageRequest>& request) {
  if (!request) return {.tag = wire::kBalancingTag, .bytes = {}};
  return wire::usage_request_body_tag(*request);
}

std::optional<UsageRequest> usage_request_in(const wire::UnknownTags& tags) {
  return wire::usage_request_body_in(tags);
}

wire::UnknownTags usage_tags(const Usage& usage) {
  wire::UsageBody body{.request_id = usage.request_id, .other_bytes = usage.other_bytes};
  for (const auto& [id, directory] : usage.directories) {
    body.directories.push_back(
        {.id = id, .total_bytes = directory.total_bytes, .free_bytes = directory.free_bytes});
  }
  for (const auto& [id, bytes] : usage.largest) {
    body.replicas.push_back({.topic_id = id.topic_id, .partition = id.partition, .bytes = bytes});
  }
  wire::AskingBody asking;
  for (const auto& [topic_id, partition] : usage.asking)
    asking.replicas.push_back({topic_id, partition});
  return {wire::usage_body_tag(body),
          wire::directories_body_tag(
              {.all_online = usage.all_online, .mean_other_bytes = usage.mean_other_bytes}),
          wire::asking_body_tag(asking)};
}

std::optional<Usage> usage_in(const wire::UnknownTags& tags) {
  const auto body = wire::usage_body_in(tags);
  if (!body) return std::nullopt;
  const auto clamped = [](std::int64_t bytes) {
    return std::clamp<std::int64_t>(bytes, 0, kReportedBytesMax);
  };
  Usage usage{.request_id = body->request_id, .other_bytes = clamped(body->other_bytes)};
  for (const auto& [id, total_bytes, free_bytes] : body->directories) {
    usage.directories[id] = {.total_bytes = clamped(total_bytes),
                             .free_bytes = clamped(std::min(free_bytes, total_bytes))};
  }
  for (const auto& [topic_id, partition, bytes] : body->replicas) {
    usage.largest[{topic_id, partition}] = clamped(bytes);
  }
  if (const auto directories = wire::directories_body_in(tags)) {
    usage.all_online = directories->all_online;
    usage.mean_other_bytes = clamped(directories->mean_other_bytes);
  }
  const wire::AskingBody asking = wire::asking_body_in(tags).value_or(wire::AskingBody());
  for (const auto& [topic_id, partition] : asking.replicas) {
    usage.asking.insert({topic_id, partition});
  }
  return usage;
}

}  // namespace moldau::balancer
