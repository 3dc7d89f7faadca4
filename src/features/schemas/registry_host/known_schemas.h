// KnownSchemas is a node's cache of schemas by id. It holds parsed schemas for validating records,
// and responses for clients while _schemas has no leader. An id can come to mean another schema, by
// an import or after records were lost, so no entry is trusted for long. It may be used on any
// loop.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>

#include "apis/feature.h"
#include "registry_host/registry_router.h"
#include "registry_host/schema_cache.h"
#include "registry_host/schema_lookup.h"
#include "rt/sync.h"

namespace moldau::broker {

// A parsed schema is used for this long before the leader of _schemas is asked again.
inline constexpr base::Duration kSchemaTrustTime = std::chrono::seconds(5);
// While no leader of _schemas responds, a cached schema is used for up to this long after a leader
// last confirmed it.
inline constexpr base::Duration kSchemaOutageTimeMax = std::chrono::minutes(10);

class KnownSchemas final : public SchemaLookup {
 public:
  KnownSchemas(BrokerServices& broker, PerLoop<RegistryRouter>& routers, std::size_t bytes_max);

  [[nodiscard]] KnownSchemaPtr cached(const serde::SchemaName& name, base::Instant now) override;
  rt::Task<std::expected<KnownSchemaPtr, std::string>> fetch(rt::Loop* loop,
                                                             serde::SchemaName name) override;

  // Serves a client's request for a schema by id (Route::kSchema), which must have no options that
  // change the response.
  rt::Task<RegistryReply> read_by_id(ApiContext* shard, const RegistryQuestion* question);

  [[nodiscard]] std::size_t bytes() const { return parsed_.bytes() + responses_.bytes(); }

 private:
  rt::Task<> keep(rt::Loop* loop, SchemaCache* cache, CachedSchema entry);
  // Parses a schema and caches it. It runs on loop 0, for one schema at a time, because all
  // partitions of a topic meet a new schema at once.
  rt::Task<std::expected<KnownSchemaPtr, std::string>> parse_and_keep(CachedSchema entry);

  BrokerServices* broker_;
  PerLoop<RegistryRouter>* routers_;
  SchemaCache parsed_;
  SchemaCache responses_;
  rt::Mutex parsing_;
  // The memory of all parsed schemas, including evicted ones that a batch still uses.
  std::shared_ptr<std::atomic<std::size_t>> alive_bytes_;
};

}  // namespace moldau::broker
