// DescribeLogDirs: sizes of the logs by data directory, and the space of its disk. Also the
// broker's health, for `moldau check`, and its load, for the web console.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "apis/activity.h"
#include "apis/admin/log_ends.h"
#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/feature.h"
#include "apis/handlers.h"
#include "rt/call_all.h"
#include "wire/admin_tags.h"
#include "wire/log_end.h"

namespace moldau::broker {
namespace {

using storage::LogSize;

rt::Task<std::vector<LogSize>> sizes_here(ApiContext& shard) {
  std::vector<LogSize> sizes = co_await shard.log_store().sizes();
  // Those that rest have no log, and are told all the same.
  const ImagePtr image = shard.image();
  const PartitionHost& host = shard.partitions();
  for (const base::TopicIdPartition& id : host.ids()) {
    const metadata::Partition* registered = image->partition(id);
    if (registered == nullptr || host.find_awake(id) != nullptr) continue;
    sizes.push_back(
        {.partition = {.topic = image->topic(id.topic_id)->name, .partition = id.partition},
         .directory = registered->directory_of(shard.node_id())});
  }
  co_return sizes;
}

struct DirectoryState {
  base::DirectoryId id;
  std::string path;
  bool offline = false;
  bool cordoned = false;
  std::optional<rt::DiskSpace> space;  // nothing when the system does not tell
};

constexpr std::int64_t kUnknownBytes = -1;

rt::Task<std::vector<DirectoryState>> directories(BrokerServices& broker) {
  std::vector<DirectoryState> states;
  for (const std::string& path : broker.config().log.dirs) {
    auto& state = states.emplace_back();
    state.path = broker.config().log.absolute_path(path);
    const storage::DataDirectory* directory = broker.storage().working_directory(path);
    state.offline = directory == nullptr;
    if (state.offline) continue;
    state.id = directory->id();
    state.cordoned = directory->cordoned();
    const auto space = co_await broker.loop0().disk().space(path);
    if (space) state.space = *space;
  }
  co_return states;
}

rt::Task<wire::UnknownTags> health_tags(BrokerServices* broker, std::string health) {
  wire::UnknownTags tags{{.tag = wire::kHealthTag, .bytes = base::SharedBytes::copy_of(health)}};
  for (const auto& feature : broker->features()) feature->add_beside_health(tags);
  co_return tags;
}

// Whether the request asks for the partition: no list means all.
class Filter {
 public:
  explicit Filter(const wire::DescribeLogDirsRequest& request) : all_(!request.topics) {
    if (all_) return;
    for (const auto& topic : *request.topics) {
      for (const base::PartitionIndex index : topic.partitions)
        wanted_.insert({topic.topic, index});
    }
  }
  [[nodiscard]] bool wants(const LogSize& log) const {
    return all_ || wanted_.contains(log.partition);
  }

 private:
  bool all_;
  std::set<base::TopicPartition> wanted_;
};

}  // namespace

rt::Task<wire::DescribeLogDirsResponse> handle_describe_log_dirs(
    ApiContext& shard, RequestContext context, wire::DescribeLogDirsRequest request) {
  wire::DescribeLogDirsResponse response;
  if (!shard.authorizer().authorize(context, Operation::kDescribe, ResourceType::kCluster,
                                    kClusterResource)) {
    response.error_code = wire::ErrorCode::kClusterAuthorizationFailed;
    co_return response;
  }
  BrokerServices& broker = shard.broker();
  if (std::ranges::find(request.unknown_tags, wire::kHealthTag, &wire::UnknownTag::tag) !=
      request.unknown_tags.end()) {
    const Health health = co_await rt::call(shard.loop(), broker.loop0(), broker.health());
    response.unknown_tags =
        co_await rt::call(shard.loop(), broker.loop0(), health_tags(&broker, health.encode()));
    // A disk that hangs may not report its space either.
    const bool only_health =
        request.unknown_tags.size() == 1 && request.topics && request.topics->empty();
    if (only_health && health.of(HealthKind::kDiskStalled).count > 0) co_return response;
  }
  const auto states = co_await rt::call(shard.loop(), broker.loop0(), directories(broker));
  if (const auto wish = ActivityWish::in(request.unknown_tags)) {
    const Activity activity =
        co_await rt::call(shard.loop(), broker.loop0(), broker.activity().load(*wish));
    response.unknown_tags.push_back(activity.to_tag());
    std::ranges::sort(response.unknown_tags, {}, &wire::UnknownTag::tag);
  }
  const bool names_none = request.topics && request.topics->empty();
  rt::CallAll<std::vector<LogSize>> calls(shard.loop());
  for (std::size_t i = 0; i < broker.shard_count() && !names_none; ++i) {
    calls.add(broker.shard(i).loop(), sizes_here(broker.shard(i)));
  }
  const Filter filter(request);
  const auto version = shard.image()->metadata_version();
  const bool tells_cordons = version && version->cordoned_log_dirs();
  std::map<base::DirectoryId, std::map<base::TopicName, std::map<base::PartitionIndex, LogSize>>>
      logs;
  for (const auto& sizes : co_await calls) {
    for (const LogSize& log : sizes) {
      if (!filter.wants(log)) continue;
      logs[log.directory][log.partition.topic][log.partition.partition] = log;
    }
  }
  for (const DirectoryState& state : states) {
    auto& result = response.results.emplace_back();
    result.log_dir = state.path;
    if (state.offline) {
      result.error_code = wire::ErrorCode::kKafkaStorageError;
      continue;
    }
    result.total_bytes =
        state.space ? static_cast<std::int64_t>(state.space->total_bytes) : kUnknownBytes;
    result.usable_bytes =
        state.space ? static_cast<std::int64_t>(state.space->free_bytes) : kUnknownBytes;
    result.is_cordoned = tells_cordons && state.cordoned;
    for (const auto& [name, partitions] : logs[state.id]) {
      auto& topic = result.topics.emplace_back();
      topic.name = name;
      for (const auto& [index, log] : partitions) {
        auto& entry = topic.partitions.emplace_back();
        entry.partition_index = index;
        entry.partition_size = static_cast<std::int64_t>(log.bytes);
        entry.offset_lag = log.offset_lag;
        entry.is_future_key = log.is_future;
      }
    }
  }
  if (request.topics && wire::asks_for_log_ends(request.unknown_tags))
    co_await add_log_ends(&shard, &response);
  co_return response;
}

}  // namespace moldau::broker
