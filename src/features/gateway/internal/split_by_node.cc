// Requests about nodes: their settings, their directories, and the lists of what they coordinate.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "apis/admin/config_resources.h"
#include "apis/health.h"
#include "gateway/internal/split.h"
#include "gateway/internal/split_own.h"
#include "gateway/internal/view.h"
#include "wire/admin_tags.h"
#include "wire/alter_configs_request.h"
#include "wire/alter_configs_response.h"
#include "wire/alter_replica_log_dirs_request.h"
#include "wire/alter_replica_log_dirs_response.h"
#include "wire/balance_status.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_configs_response.h"
#include "wire/describe_log_dirs_request.h"
#include "wire/describe_log_dirs_response.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"
#include "wire/list_groups_request.h"
#include "wire/list_groups_response.h"
#include "wire/list_transactions_request.h"
#include "wire/list_transactions_response.h"

namespace moldau::broker::gateway {
namespace {

// ---- settings

// Nothing unless the resource is a broker or its logger, and named by a number.
std::optional<base::BrokerId> node_named_by(const auto& resource) {
  const auto type = static_cast<ConfigType>(resource.resource_type);
  if (type != ConfigType::kBroker && type != ConfigType::kBrokerLogger) return std::nullopt;
  return parse_node_name(resource.resource_name);
}

base::BrokerId server_of(const Places& places, std::optional<base::BrokerId> named) {
  return named && places.is_live(*named) ? *named : places.entry();
}

template <class Message>
void sift_resources(Message& message, Sieve& sieve) {
  std::erase_if(message.resources, [&](const auto& resource) {
    return sieve.drops(server_of(sieve.places(), node_named_by(resource)));
  });
}

template <class Message, class Response>
Split split_alteration(const Cutting& cutting) {
  return split_by<Message>(cutting, &sift_resources<Message>,
                           kMergeLists<Response, &Response::responses>);
}

using Described = wire::DescribeConfigsResponse;

// The entry's settings stand for those of the virtual node, in a part that is given this node.
void add_described(Described& whole, Described& part, base::BrokerId node) {
  if (node == kVirtualNode) {
    for (auto& result : part.results) result.resource_name = std::to_string(node.value());
  }
  move_items(whole.results, part.results);
}

void sift_described(wire::DescribeConfigsRequest& message, Sieve& sieve) {
  std::erase_if(message.resources, [&](const auto& resource) {
    const auto named = node_named_by(resource);
    return sieve.drops(named == kVirtualNode ? kVirtualNode : server_of(sieve.places(), named));
  });
}

Split split_describe_configs(const Cutting& cutting) {
  constexpr Merge kMerge = &merge_by<Described, &add_described>;
  Split split = split_by<wire::DescribeConfigsRequest>(cutting, &sift_described, kMerge);
  for (Part& part : split.parts) {
    if (part.node != kVirtualNode || !part.frame) continue;
    const Request request = request_of(*cutting.request, *part.frame);
    wire::DescribeConfigsRequest message;
    if (auto refused = read_body(*cutting.shard, request, message)) {
      return {.refusal = std::move(refused)};
    }
    for (auto& resource : message.resources) {
      resource.resource_name = std::to_string(cutting.places.entry().value());
    }
    part.frame = frame_of(request, message);
    split.merge = kMerge;
  }
  return split;
}

// ---- directories: "node-3:/data" is the directory /data of node 3

constexpr std::string_view kNodePrefix = "node-";

std::optional<base::BrokerId> node_of_path(std::string_view path) {
  const std::size_t colon = path.find(':');
  if (!path.starts_with(kNodePrefix) || colon == std::string_view::npos) return std::nullopt;
  return parse_node_name(path.substr(kNodePrefix.size(), colon - kNodePrefix.size()));
}

using Moves = wire::AlterReplicaLogDirsRequest;
using Moved = wire::AlterReplicaLogDirsResponse;

void add_moved(Moved& whole, Moved& part, base::BrokerId /*node*/) {
  move_topics(whole.results, part.results, &Moved::AlterReplicaLogDirTopicResult::topic_name);
}

// A path without a node is the intended node's. Where that is not known, the path must not reach a
// node that happens to have such a directory: the entry gets an empty one, and responds
// LOG_DIR_NOT_FOUND.
Split split_moves(const Cutting& cutting) {
  Moves message;
  if (auto refused = read_body(*cutting.shard, *cutting.request, message)) {
    return {.refusal = std::move(refused)};
  }
  std::vector<std::pair<base::BrokerId, Moves>> parts;
  for (auto& directory : message.dirs) {
    const auto named = node_of_path(directory.path);
    base::BrokerId node = named.value_or(cutting.intended);
    if (named) directory.path.erase(0, directory.path.find(':') + 1);
    if (!cutting.places.is_live(node)) {
      directory.path.clear();
      node = cutting.places.entry();
    }
    auto part = std::ranges::find(parts, node, &std::pair<base::BrokerId, Moves>::first);
    if (part == parts.end()) part = parts.emplace(part, node, Moves{});
    part->second.dirs.push_back(std::move(directory));
  }
  if (parts.empty()) return whole_for(cutting, cutting.places.entry());
  Split split{.merge = &merge_by<Moved, &add_moved>};
  for (const auto& [node, part] : parts) {
    split.parts.push_back({.node = node, .frame = frame_of(*cutting.request, part)});
  }
  return split;
}

// ---- lists

template <class Response>
void keep_first_error(Response& whole, const Response& part) {
  if (whole.error_code == wire::ErrorCode::kNone) whole.error_code = part.error_code;
}

void add_directories(wire::DescribeLogDirsResponse& whole, wire::DescribeLogDirsResponse& part,
                     base::BrokerId node) {
  keep_first_error(whole, part);
  for (auto& result : part.results) {
    result.log_dir.insert(0, std::string(kNodePrefix) + std::to_string(node.value()) + ":");
  }
  move_items(whole.results, part.results);
  const auto told = std::ranges::find(part.unknown_tags, wire::kHealthTag, &wire::UnknownTag::tag);
  if (told == part.unknown_tags.end()) return;
  Health health;
  if (!whole.unknown_tags.empty()) health = Health::decode(whole.unknown_tags[0].bytes.text());
  health.merge(Health::decode(told->bytes.text()));
  auto balancing = wire::balance_status_in(whole.unknown_tags);
  if (!balancing) balancing = wire::balance_status_in(part.unknown_tags);
  whole.unknown_tags = {
      {.tag = wire::kHealthTag, .bytes = base::SharedBytes::copy_of(health.encode())}};
  if (balancing) whole.unknown_tags.push_back(wire::balance_status_tag(*balancing));
}

// The client will add up one such response for each broker, and does not say which broker it means.
// An equal share in each keeps its sums true. It sees the brokers' mean as the size of each.
void share_sizes(wire::DescribeLogDirsResponse& whole, std::size_t brokers) {
  for (auto& result : whole.results) {
    for (auto& topic : result.topics) {
      for (auto& partition : topic.partitions) {
        partition.partition_size /= static_cast<std::int64_t>(brokers);
      }
    }
  }
}

void add_groups(wire::ListGroupsResponse& whole, wire::ListGroupsResponse& part,
                base::BrokerId /*node*/) {
  keep_first_error(whole, part);
  move_items(whole.groups, part.groups);
  if (whole.error_code != wire::ErrorCode::kNone) whole.groups.clear();
}

void add_transactions(wire::ListTransactionsResponse& whole, wire::ListTransactionsResponse& part,
                      base::BrokerId /*node*/) {
  keep_first_error(whole, part);
  whole.unknown_state_filters = std::move(part.unknown_state_filters);
  move_items(whole.transaction_states, part.transaction_states);
  if (whole.error_code != wire::ErrorCode::kNone) whole.transaction_states.clear();
}

Split ask_all(const Cutting& cutting, Merge merge) {
  const metadata::Image& image = cutting.places.image();
  if (image.broker(cutting.intended) != nullptr) return whole_for(cutting, cutting.intended);
  Split split{.merge = merge};
  for (const auto& [id, broker] : image.brokers()) {
    if (broker.fenced) continue;
    split.parts.push_back({.node = id, .frame = base::ByteChain(cutting.request->frame)});
  }
  return split;
}

template <class Message, class Response, void (*kAdd)(Response&, Response&, base::BrokerId)>
Split split_list(const Cutting& cutting) {
  Message message;
  if (auto refused = read_body(*cutting.shard, *cutting.request, message)) {
    return {.refusal = std::move(refused)};
  }
  return ask_all(cutting, &merge_by<Response, kAdd>);
}

Split split_directories(const Cutting& cutting) {
  using Response = wire::DescribeLogDirsResponse;
  Split split = split_list<wire::DescribeLogDirsRequest, Response, &add_directories>(cutting);
  if (split.merge != nullptr && cutting.adds_up_sizes) {
    split.merge = &merge_by<Response, &add_directories, &share_sizes>;
  }
  return split;
}

}  // namespace

Splitter named_node_splitter(wire::ApiKey key) {
  switch (key) {
    case wire::ApiKey::kDescribeConfigs:
      return &split_describe_configs;
    case wire::ApiKey::kAlterConfigs:
      return &split_alteration<wire::AlterConfigsRequest, wire::AlterConfigsResponse>;
    case wire::ApiKey::kIncrementalAlterConfigs:
      return &split_alteration<wire::IncrementalAlterConfigsRequest,
                               wire::IncrementalAlterConfigsResponse>;
    case wire::ApiKey::kAlterReplicaLogDirs:
      return &split_moves;
    case wire::ApiKey::kStageFork:
      return &split_stage_fork;
    case wire::ApiKey::kCompactLogs:
      return &split_compact_logs;
    case wire::ApiKey::kManageTier:
      return &split_manage_tier;
    default:
      return nullptr;
  }
}

Splitter all_nodes_splitter(wire::ApiKey key) {
  switch (key) {
    case wire::ApiKey::kListGroups:
      return &split_list<wire::ListGroupsRequest, wire::ListGroupsResponse, &add_groups>;
    case wire::ApiKey::kListTransactions:
      return &split_list<wire::ListTransactionsRequest, wire::ListTransactionsResponse,
                         &add_transactions>;
    case wire::ApiKey::kDescribeLogDirs:
      return &split_directories;
    default:
      return nullptr;
  }
}

}  // namespace moldau::broker::gateway
