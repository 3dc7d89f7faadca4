// The backup module's access to the node's tiered storage. Loop 0, unless a function says
// otherwise.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "apis/broker_services.h"
#include "backup/backup_folder.h"
#include "backup/reports.h"
#include "config/layers.h"
#include "metadata/image.h"
#include "objects/store.h"
#include "tiering/tier.h"

namespace moldau::backup {

// Returns whether a topic with these settings is tiered on a broker that has tiered storage on. Any
// loop.
[[nodiscard]] bool is_tiered(const config::Layers& layers, std::string_view topic,
                             const config::Values& settings);
[[nodiscard]] bool has_tiered_topic(const metadata::Image& image, const config::Layers& layers);

[[nodiscard]] bool tier_is_on(const broker::BrokerServices& node);
// tier_of(), sync_time(), overdue_after() and check_store() require tier_is_on().
[[nodiscard]] tiering::Tier& tier_of(const broker::BrokerServices& node);
[[nodiscard]] base::Duration sync_time(const broker::BrokerServices& node);
// Returns the age at which a backup should have been followed by a newer one.
[[nodiscard]] base::Duration overdue_after(const broker::BrokerServices& node);
// Waits until this broker has verified that it may write to the store. Nothing may be written
// before.
rt::Task<Outcome<void>> check_store(broker::BrokerServices* node, objects::Limit limit);

// Returns moldau.tier.region, or an empty string if it is not set. Call it on the shard's loop.
[[nodiscard]] std::string store_region(broker::ApiContext& shard);
// Returns the leader's report on a partition. For __consumer_offsets, its only offsets are the last
// stable offset and the high watermark. Call it on the partition's loop.
rt::Task<PartitionReport> report_partition(broker::ApiContext* shard, base::TopicIdPartition id,
                                           bool copy_now);

}  // namespace moldau::backup
