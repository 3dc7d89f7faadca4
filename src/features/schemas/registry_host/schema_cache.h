// SchemaCache keeps what the leader of _schemas has said about ids and GUIDs. Any thread reads it,
// and loop 0 changes it.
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
  std::shared_ptr<const std::string> body;  // of the leader's response
  KnownSchemaPtr known;
  std::size_t bytes = 0;
  base::Instant confirmed;
  base::Instant due;  // the leader is asked again from then on
};

class SchemaCache {
 public:
  using Entry = std::shared_ptr<const CachedSchema>;

  explicit SchemaCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  [[nodiscard]] Entry find(const serde::SchemaName& name) const;
  [[nodiscard]] std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  // On loop 0. Null removes the name. The newest entry stays, however large it is.
  rt::Task<> put(serde::SchemaName name, Entry entry);

 private:
  using Entries = std::vector<Entry>;  // by name
  // A change copies one of them.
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
