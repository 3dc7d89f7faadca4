// SchemaCache keeps the responses of the leader of _schemas by schema id or GUID. Any thread may
// read it, and only loop 0 changes it.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "registry_host/schema_lookup.h"
#include "rt/published.h"
#include "rt/task.h"

namespace moldau::broker {

struct CachedSchema {
  serde::SchemaName name;
  std::shared_ptr<const std::string> body;  // The body of the leader's response.
  KnownSchemaPtr known;
  std::size_t bytes = 0;
  base::Instant confirmed;
  base::Instant due;  // From this time on, the leader is asked again.
};

class SchemaCache {
 public:
  using Entry = std::shared_ptr<const CachedSchema>;

  explicit SchemaCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  [[nodiscard]] Entry find(const serde::SchemaName& name) const;
  [[nodiscard]] std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  // Stores `entry` under `name`, or removes the name if `entry` is null. It runs on loop 0. The
  // newest entry is always kept, however large it is.
  rt::Task<> put(serde::SchemaName name, Entry entry);

 private:
  using Entries = std::vector<Entry>;  // The entries are sorted by name.
  // The entries are divided into buckets, so that a change copies only one bucket.
  struct Bucket {
    rt::Published<Entries> entries{nullptr};
  };
  static constexpr std::size_t kBuckets = 256;

  [[nodiscard]] static std::size_t bucket_of(const serde::SchemaName& name);
  void make_room(std::size_t wanted);

  std::size_t bytes_max_;
  std::atomic<std::size_t> bytes_ = 0;
  std::size_t next_evicted_ = 0;
  std::array<Bucket, kBuckets> buckets_;
};

}  // namespace moldau::broker
