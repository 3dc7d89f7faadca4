// KnownSchemas is what a node remembers of schemas by id: parsed ones for the checks of records,
// and responses for clients while _schemas has no leader. An id can come to mean another schema, by
// an import or after records were lost, so nothing is trusted for long. Any loop.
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

// A parsed schema is used for so long before the leader is asked again.
inline constexpr base::Duration kSchemaTrustTime = std::chrono::seconds(5);
// While no leader responds, a schema is used up to so long after the last one has confirmed it.
inline constexpr base::Duration kSchemaOutageTimeMax = std::chrono::minutes(10);

class KnownSchemas final : public SchemaLookup {
 public:
  KnownSchemas(BrokerServices& broker, PerLoop<RegistryRouter>& routers, std::size_t bytes_max);

  [[nodiscard]] KnownSchemaPtr cached(const serde::SchemaName& name, base::Instant now) override;
  rt::Task<std::expected<KnownSchemaPtr, std::string>> fetch(rt::Loop* loop,
                                                             serde::SchemaName name) override;

  // For a client's call of Route::kSchema without options that change the response.
  rt::Task<RegistryReply> read_by_id(ApiContext* shard, const RegistryQuestion* question);

  [[nodiscard]] std::size_t bytes() const { return parsed_.bytes() + responses_.bytes(); }

 private:
  rt::Task<> keep(rt::Loop* loop, SchemaCache* cache, CachedSchema entry);
  // On loop 0, one at a time: the partitions of a topic all meet a new schema at once.
  rt::Task<std::expected<KnownSchemaPtr, std::string>> parse_and_keep(CachedSchema entry);

  BrokerServices* broker_;
  PerLoop<RegistryRouter>* routers_;
  SchemaCache parsed_;
  SchemaCache responses_;
  rt::Mutex parsing_;
  // Of all parsed schemas, also those that have left the cache and that a batch still holds.
  std::shared_ptr<std::atomic<std::size_t>> alive_bytes_;
};

}  // namespace moldau::broker
