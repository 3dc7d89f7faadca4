// Which setting goes into which option of storage.
#include "node/storage_options.h"

#include <algorithm>

#include "metadata/moldau_version.h"

namespace moldau::broker {

storage::CleanerOptions cleaner_options(const config::Layers& layers) {
  const config::CleanerSettings cleaner = config::resolve_cleaner(layers);
  return {.threads = static_cast<std::size_t>(cleaner.threads),
          .dedupe_bytes = static_cast<std::size_t>(std::max<std::int64_t>(cleaner.dedupe_bytes, 0)),
          .dedupe_load_factor = cleaner.dedupe_load_factor,
          .io_buffer_bytes = static_cast<std::size_t>(cleaner.io_buffer_bytes),
          .io_bytes_per_second = cleaner.io_bytes_per_second,
          .backoff = cleaner.backoff};
}

storage::StorageOptions storage_options(const config::BrokerConfig& config,
                                        const storage::LogStoreOptions& store, std::size_t loops) {
  storage::StorageOptions options;
  options.log_dirs = config.log.dirs;
  options.metadata_log_dir = config.metadata_log.dir;
  options.node_id = config.node_id;
  options.sync =
      config.log.sync == config::LogSync::kOs ? storage::LogSync::kOs : storage::LogSync::kAck;
  options.store = store;
  options.store.tail_cache_bytes_max = static_cast<std::size_t>(config.log.tail_cache_bytes);
  // As much as two cores have by default. A size that the operator has set holds under any load.
  constexpr std::size_t kLightTailCacheBytes = std::size_t{20} << 20;
  if (options.store.tail_cache_bytes_max * loops > kLightTailCacheBytes &&
      !config.layers.is_set("moldau.tail.cache.bytes") &&
      !config.layers.is_set("moldau.memory.bytes")) {
    options.light_tail_cache_bytes = kLightTailCacheBytes;
  }
  options.store.read_ahead_bytes_max =
      std::min(store.read_ahead_bytes_max, options.store.tail_cache_bytes_max);
  if (config.log.unsynced_bytes > 0) {
    options.store.pending_bytes_max = static_cast<std::size_t>(config.log.unsynced_bytes);
  }
  options.defers = config.log.defers.value_or(false);
  if (config.log.deferred_bytes > 0) {
    options.store.deferred_bytes_max =
        std::min(store.deferred_bytes_max, static_cast<std::size_t>(config.log.deferred_bytes));
  }
  options.store.producer_bytes_max = static_cast<std::size_t>(config.log.producer_bytes);
  if (config.log.page_cache_bytes >= 0) {
    options.store.page_cache_bytes_max =
        static_cast<std::size_t>(config.log.page_cache_bytes) / loops;
  }
  options.journal_bytes_max = static_cast<std::size_t>(config.log.journal_bytes);
  options.reserve_bytes = static_cast<std::size_t>(config.log.disk_reserve_bytes);
  options.recovery_point_interval = config.log.recovery_checkpoint_interval;
  options.log_start_interval = config.log.start_offset_checkpoint_interval;
  options.high_watermark_interval = config.log.high_watermark_checkpoint_interval;
  options.retention_interval = config.log.retention_check_interval;
  // One pass removes idle producers and old segments.
  if (config.layers.is_set("producer.id.expiration.check.interval.ms")) {
    options.retention_interval = std::min(config.log.retention_check_interval,
                                          config.log.producer_id_expiration_check_interval);
  }
  options.cleaner.reset();
  if (config.log.cleaner_enabled) options.cleaner = cleaner_options(config.layers);
  return options;
}

bool defers_writes(const config::BrokerConfig& config, const metadata::Image& image) {
  return config.log.defers.value_or(image.feature_level(metadata::kMoldauVersionFeature) > 0);
}

}  // namespace moldau::broker
