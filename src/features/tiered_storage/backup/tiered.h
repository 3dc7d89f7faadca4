// What this module asks of the node's tier. Loop 0, unless a function says otherwise.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "apis/broker_services.h"
#include "backup/reports.h"
#include "backup/shelf.h"
#include "config/layers.h"
#include "metadata/image.h"
#include "objects/store.h"
#include "tiering/tier.h"

namespace moldau::backup {

// Any loop.
[[nodiscard]] bool is_tiered(const config::Layers& layers, std::string_view topic,
                             const config::Values& settings);
[[nodiscard]] bool has_tiered_topic(const metadata::Image& image, const config::Layers& layers);

[[nodiscard]] bool tier_is_on(const broker::BrokerServices& node);
// The others only while it is on.
[[nodiscard]] tiering::Tier& tier_of(const broker::BrokerServices& node);
[[nodiscard]] base::Duration sync_time(const broker::BrokerServices& node);
// A backup of this age should have had a successor.
[[nodiscard]] base::Duration overdue_after(const broker::BrokerServices& node);
// Waits until this broker has proven the store. Nothing may be written before.
rt::Task<Outcome<void>> check_store(broker::BrokerServices* node, objects::Limit limit);

// On the shard's loop; empty when it is not set.
[[nodiscard]] std::string store_region(broker::ApiContext& shard);
// On the partition's loop. Of __consumer_offsets it tells only the stable offset and the end.
rt::Task<PartitionReport> report_partition(broker::ApiContext* shard, base::TopicIdPartition id,
                                           bool copy_now);

}  // namespace moldau::backup
