#include "balancer/measure.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "balance/placement.h"
#include "balancer/round.h"
#include "rt/call.h"
#include "storage/log_store.h"
#include "storage/storage.h"

namespace moldau::balancer {
namespace {

constexpr base::Duration kMetadataPatience = std::chrono::seconds(1);

struct LoopFiles {
  Usage::Sizes replicas;
  std::vector<std::string> awaiting_deletion;
  std::set<base::TopicIdPartition> asking;
};

rt::Task<LoopFiles> files_of_loop(broker::ApiContext* shard) {
  // A replica that has moved away would be in neither list while it is being closed.
  co_await shard->partitions().removed();
  const auto sizes = co_await shard->log_store().sizes();
  LoopFiles files{.awaiting_deletion = shard->log_store().paths_awaiting_deletion()};
  const broker::ImagePtr image = shard->image();
  for (const storage::LogSize& log : sizes) {
    if (log.is_future) continue;
    if (const metadata::Topic* topic = image->topic(log.partition.topic.view())) {
      const base::TopicIdPartition id{topic->id, log.partition.partition};
      files.replicas.emplace_back(id, log.bytes);
      const broker::Partition* partition = shard->partitions().find(id);
      const storage::Log* open = partition == nullptr ? nullptr : partition->log();
      if (open != nullptr && !open->wanted().empty()) files.asking.insert(id);
    }
  }
  co_return files;
}

rt::Task<std::uint64_t> bytes_at(rt::Disk* disk, std::string path) {
  const auto info = co_await disk->info(path);
  if (!info) co_return 0;
  if (!info->is_directory) co_return info->size;
  const auto files = co_await disk->list_files(path);
  if (!files) co_return 0;
  std::uint64_t bytes = 0;
  for (const rt::FileEntry& file : *files) bytes += file.info.size;
  co_return bytes;
}

rt::Task<std::optional<Usage::Directory>> measure_directory(
    rt::Disk* disk, std::string directory, const std::vector<std::string>* awaiting_deletion) {
  const auto before = co_await disk->space(directory);
  const std::string prefix = directory + "/";
  std::uint64_t awaited = 0;
  for (const std::string& path : *awaiting_deletion) {
    if (path.starts_with(prefix)) awaited += co_await bytes_at(disk, path);
  }
  const auto after = co_await disk->space(directory);
  if (!before || !after) co_return std::nullopt;
  // A file that is deleted meanwhile must not count twice.
  const std::uint64_t free_bytes = std::max(before->free_bytes + awaited, after->free_bytes);
  const auto capped = [](std::uint64_t bytes) {
    return static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, kReportedBytesMax));
  };
  co_return Usage::Directory{.total_bytes = capped(after->total_bytes),
                             .free_bytes = capped(free_bytes)};
}

}  // namespace

rt::Task<std::optional<Usage>> measure_usage(broker::BrokerServices* node, UsageRequest request) {
  rt::Loop& loop = node->loop0();
  if (!co_await node->publisher().wait_read(request.metadata_end, loop.now() + kMetadataPatience)) {
    co_return std::nullopt;
  }
  co_await node->publisher().wait_applied();
  LoopFiles all;
  for (std::size_t i = 0; i < node->shard_count(); ++i) {
    if (!node->serving()) co_return std::nullopt;
    broker::ApiContext& shard = node->shard(i);
    LoopFiles files = co_await rt::call(loop, shard.loop(), files_of_loop(&shard));
    std::ranges::move(files.replicas, std::back_inserter(all.replicas));
    std::ranges::move(files.awaiting_deletion, std::back_inserter(all.awaiting_deletion));
    all.asking.merge(files.asking);
  }
  while (all.asking.size() > kReportedReplicasMax) all.asking.erase(all.asking.begin());
  Usage usage{.request_id = request.id, .all_online = true, .asking = std::move(all.asking)};
  usage.set_replicas(std::move(all.replicas));
  for (const std::string& path : node->config().log.dirs) {
    const storage::DataDirectory* directory = node->storage().working_directory(path);
    if (directory == nullptr) {
      usage.all_online = false;
      continue;
    }
    const auto space =
        co_await measure_directory(&loop.disk(), directory->path(), &all.awaiting_deletion);
    if (!space) co_return std::nullopt;
    usage.directories[directory->id()] = *space;
    const balance::Disk disk{.total_bytes = space->total_bytes, .free_bytes = space->free_bytes};
    const int limit = disk_limit(node->publisher().layers());
    directory->near_limit() = disk.bytes_above_margin(limit) > 0;
  }
  co_return usage;
}

void forget_full_directories(broker::BrokerServices* node) {
  for (const std::string& path : node->config().log.dirs) {
    if (const auto* directory = node->storage().working_directory(path)) {
      directory->near_limit() = false;
    }
  }
}

}  // namespace moldau::balancer
