// Converts a node's settings into the options of the storage layer. The functions run on any loop.
#pragma once

#include <cstddef>

#include "config/broker_config.h"
#include "metadata/image.h"
#include "storage/storage.h"

namespace moldau::broker {

[[nodiscard]] storage::CleanerOptions cleaner_options(const config::Layers& layers);
// `store` supplies the sizes that have no setting. The node's budgets are divided among its `loops`
// loops.
[[nodiscard]] storage::StorageOptions storage_options(const config::BrokerConfig& config,
                                                      const storage::LogStoreOptions& store,
                                                      std::size_t loops);

// Returns whether moldau.log.defer is in effect, so that writes to segment files may lag behind the
// journal. By default it is only where Apache Kafka cannot take over the disks, since Kafka does
// not read the journal.
[[nodiscard]] bool defers_writes(const config::BrokerConfig& config, const metadata::Image& image);

}  // namespace moldau::broker
