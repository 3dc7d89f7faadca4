#include "balancer/usage.h"

#include <algorithm>
#include <functional>

#include "wire/tag_content.h"

namespace moldau::balancer {

void Usage::set_replicas(Sizes sizes) {
  if (sizes.size() > kReportedReplicasMax) {
    std::ranges::nth_element(sizes, sizes.begin() + kReportedReplicasMax - 1, std::greater(),
                             &Sizes::value_type::second);
    sizes.resize(kReportedReplicasMax);
    other_bytes = sizes.back().second;
  }
  largest.insert(sizes.begin(), sizes.end());
}

wire::UnknownTag balancing_tag(const std::optional<UsageRequest>& request) {
  if (!request) return {.tag = kBalancingTag, .bytes = {}};
  wire::Writer out;
  out.i64(request->id);
  out.i64(request->metadata_end.value());
  return wire::finish_tag(kBalancingTag, out);
}

std::optional<UsageRequest> usage_request_in(const wire::UnknownTags& tags) {
  wire::Reader in(wire::tag_content(tags, kBalancingTag));
  const UsageRequest request{.id = in.i64(), .metadata_end = base::Offset(in.i64())};
  return in.ok() ? std::optional(request) : std::nullopt;
}

wire::UnknownTag usage_tag(const Usage& usage) {
  wire::Writer out;
  out.i64(usage.request_id);
  out.i64(usage.other_bytes);
  out.array(usage.directories.size(), true);
  for (const auto& [id, directory] : usage.directories) {
    out.uuid(id.value());
    out.i64(directory.total_bytes);
    out.i64(directory.free_bytes);
  }
  out.array(usage.largest.size(), true);
  for (const auto& [id, bytes] : usage.largest) {
    out.uuid(id.topic_id.value());
    out.i32(id.partition.value());
    out.i64(bytes);
  }
  return wire::finish_tag(kUsageTag, out);
}

std::optional<Usage> usage_in(const wire::UnknownTags& tags) {
  wire::Reader in(wire::tag_content(tags, kUsageTag));
  const auto bytes = [&] { return std::clamp<std::int64_t>(in.i64(), 0, kReportedBytesMax); };
  Usage usage{.request_id = in.i64(), .other_bytes = bytes()};
  const std::size_t directories = in.array(true, false).value_or(0);
  if (directories > kReportedDirectoriesMax) return std::nullopt;
  for (std::size_t i = 0; i < directories; ++i) {
    Usage::Directory& directory = usage.directories[base::DirectoryId(in.uuid())];
    directory.total_bytes = bytes();
    directory.free_bytes = std::min(bytes(), directory.total_bytes);
  }
  const std::size_t replicas = in.array(true, false).value_or(0);
  if (replicas > kReportedReplicasMax) return std::nullopt;
  for (std::size_t i = 0; i < replicas; ++i) {
    const base::TopicIdPartition id{base::TopicId(in.uuid()), base::PartitionIndex(in.i32())};
    usage.largest[id] = bytes();
  }
  if (!in.ok()) return std::nullopt;
  return usage;
}

}  // namespace moldau::balancer
