// A node's settings as the options of storage. Any loop.
#pragma once

#include <cstddef>

#include "config/broker_config.h"
#include "metadata/image.h"
#include "storage/storage.h"

namespace moldau::broker {

[[nodiscard]] storage::CleanerOptions cleaner_options(const config::Layers& layers);
// `store` has the sizes that no setting names. The loops share the budgets of the node.
[[nodiscard]] storage::StorageOptions storage_options(const config::BrokerConfig& config,
                                                      const storage::LogStoreOptions& store,
                                                      std::size_t loops);

// moldau.log.defer. By default only where Apache Kafka cannot come next, since it reads no journal.
[[nodiscard]] bool defers_writes(const config::BrokerConfig& config, const metadata::Image& image);

}  // namespace moldau::broker
