// A node's settings as the options of storage. Any loop.
#pragma once

#include <cstddef>

#include "config/broker_config.h"
#include "storage/storage.h"

namespace moldau::broker {

[[nodiscard]] storage::CleanerOptions cleaner_options(const config::Layers& layers);
// `store` has the sizes that no setting names. The loops share the budgets of the node.
[[nodiscard]] storage::StorageOptions storage_options(const config::BrokerConfig& config,
                                                      const storage::LogStoreOptions& store,
                                                      std::size_t loops);

}  // namespace moldau::broker
