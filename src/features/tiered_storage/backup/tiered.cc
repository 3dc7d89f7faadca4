#include "backup/tiered.h"

#include <chrono>
#include <utility>

#include "apis/on_partition.h"
#include "config/tier_settings.h"
#include "config/topic_config.h"
#include "metadata/era_of.h"
#include "metadata/kafka_tier.h"
#include "metadata/schemas_topic.h"
#include "replication/topic_lookup.h"
#include "rt/sleep.h"
#include "tier_host/loop_tier.h"
#include "tiering/tier.h"
#include "tiering/tiered_log.h"

namespace moldau::backup {
namespace {

constexpr base::Duration kStoreLook = std::chrono::milliseconds(100);
constexpr base::Duration kBackupGrace = std::chrono::seconds(15);

std::string problem_of(const tiering::Status& status, const tiering::Tier& tier) {
  if (tier.ownership().is_waiting && tier.read_trouble().empty()) return status.read_error;
  // The error is that of the last attempt, and the broker may have learned more since.
  if (!status.error.empty()) return tier.trouble().empty() ? status.error : tier.trouble();
  if (!status.read_error.empty()) return status.read_error;
  if (status.copying_disabled && status.copied_upto < status.high_watermark) {
    return "remote.log.copy.disable is set, so its newer records are not copied";
  }
  return status.overdue ? "it is copied later than moldau.tier.sync.ms allows" : "";
}

bool knows_committed_end(const broker::Partition& leader) {
  return !leader.replica()->high_watermark_lags() && !leader.replica()->may_lack_records();
}

// Without a problem it is known: see copies.cc.
rt::Task<PartitionReport> report_groups_partition(broker::ApiContext* shard,
                                                  base::TopicIdPartition id) {
  PartitionReport told{.topic_id = id.topic_id, .partition_index = id.partition};
  const auto partition = co_await broker::prepared_partition(*shard, id, base::kNoLeaderEpoch);
  if (!partition || !knows_committed_end(**partition)) {
    told.problem = "its leader is not ready";
    co_return told;
  }
  told.known = true;
  told.leader_epoch = (*partition)->replica()->leader_epoch();
  told.stable_offset = (*partition)->log()->last_stable_offset();
  told.end_offset = (*partition)->log()->high_watermark();
  co_return told;
}

}  // namespace

bool is_tiered(const config::Layers& layers, std::string_view topic,
               const config::Values& settings) {
  if (topic != metadata::kSchemasTopic && !settings.contains(metadata::kRemoteStorageKey)) {
    return false;
  }
  return config::is_tiered(topic, config::resolve_topic(layers, settings), true);
}

bool has_tiered_topic(const metadata::Image& image, const config::Layers& layers) {
  if (image.topic(metadata::kSchemasTopic) != nullptr) return true;
  for (const auto& [resource, values] : image.configs()) {
    if (resource.type == metadata::ResourceType::kTopic &&
        is_tiered(layers, resource.name, *values)) {
      return true;
    }
  }
  return false;
}

bool tier_is_on(const broker::BrokerServices& node) {
  return broker::find_tier(node.shard(0).replicas()) != nullptr;
}

tiering::Tier& tier_of(const broker::BrokerServices& node) {
  tiering::Tier* tier = broker::find_tier(node.shard(0).replicas());
  ASSERT(tier != nullptr);
  return *tier;
}

base::Duration sync_time(const broker::BrokerServices& node) {
  return tier_of(node).settings().sync_time;
}

base::Duration overdue_after(const broker::BrokerServices& node) {
  return sync_time(node) + kBackupGrace;
}

rt::Task<Outcome<void>> check_store(broker::BrokerServices* node, objects::Limit limit) {
  const base::Instant deadline = node->loop0().now() + limit.timeout;
  for (;;) {
    std::string trouble = tier_of(*node).trouble();
    if (trouble.empty()) co_return Outcome<void>();
    if (node->loop0().now() >= deadline ||
        !co_await rt::sleep_for(node->loop0(), kStoreLook, limit.token)) {
      co_return std::unexpected(std::move(trouble));
    }
  }
}

std::string store_region(broker::ApiContext& shard) {
  const tiering::Tier* tier = broker::find_tier(shard.replicas());
  return tier == nullptr ? "" : tier->settings().region;
}

rt::Task<PartitionReport> report_partition(broker::ApiContext* shard, base::TopicIdPartition id,
                                           bool copy_now) {
  const broker::ImagePtr image = shard->image();
  const metadata::Topic* offsets = image->topic(broker::kOffsetsTopic);
  if (offsets != nullptr && offsets->id == id.topic_id) {
    co_return co_await report_groups_partition(shard, id);
  }
  PartitionReport told{.topic_id = id.topic_id, .partition_index = id.partition};
  const std::string leader = "broker " + std::to_string(shard->node_id().value());
  broker::Partition* partition = shard->partitions().find(id);
  if (partition == nullptr) co_return told;
  tiering::TieredLog* tiered = broker::find_tiered_log(*partition);
  if (broker::find_tier(shard->replicas()) == nullptr) {
    told.problem = "the tier is off on its leader, " + leader;
  } else if (!partition->failure().empty()) {
    told.problem = leader + " does not serve it: " + std::string(partition->failure());
  }
  if (tiered == nullptr) co_return told;
  if (copy_now) tiered->copy_now();
  const tiering::Status status = tiered->status();
  if (told.problem.empty())
    told.problem = problem_of(status, *broker::find_tier(shard->replicas()));
  told.owed = status.owed;
  told.start_offset = status.log_start;
  told.copied_offset = status.copied_upto;
  told.stable_offset = status.stable_end;
  told.end_offset = status.high_watermark;
  told.stored_bytes = static_cast<std::int64_t>(status.stored_bytes);
  told.bytes_behind = static_cast<std::int64_t>(status.uncopied_bytes);
  told.ms_behind = std::chrono::duration_cast<base::Milliseconds64>(status.uncopied_for);
  const bool serves = !partition->opening() &&
                      partition->check_read(base::kNoLeaderEpoch) == wire::ErrorCode::kNone;
  if (serves) told.local_start_offset = status.local_start;
  // A new leader's high watermark may be below what its predecessor has acknowledged.
  told.known = status.confirmed && serves && knows_committed_end(*partition);
  if (told.known) told.leader_epoch = partition->replica()->leader_epoch();
  if (copy_now && serves && metadata::era_of(*image).value_or(config::Era()).is_copy) {
    const broker::Partition::Use use(*partition);
    told.copied_offset = (co_await tiered->shared_end()).value_or(base::kNoOffset);
  }
  co_return told;
}

}  // namespace moldau::backup
