#include "registry_host/schema_cache.h"

#include <algorithm>
#include <utility>

namespace moldau::broker {
namespace {

const serde::SchemaName& cached_name(const SchemaCache::Entry& entry) { return entry->name; }

}  // namespace

std::size_t SchemaCache::bucket_of(const serde::SchemaName& name) {
  const auto* guid = std::get_if<base::Uuid>(&name);
  return (guid != nullptr ? guid->lsb : static_cast<std::size_t>(std::get<std::int32_t>(name))) %
         kBuckets;
}

SchemaCache::Entry SchemaCache::find(const serde::SchemaName& name) const {
  const auto entries = buckets_.at(bucket_of(name)).entries.load();
  if (entries == nullptr) return nullptr;
  const auto at = std::ranges::lower_bound(*entries, name, {}, &cached_name);
  return at != entries->end() && (*at)->name == name ? *at : nullptr;
}

rt::Task<> SchemaCache::put(serde::SchemaName name, Entry entry) {
  const Entry old = find(name);
  if (entry != nullptr && (old == nullptr || old->bytes < entry->bytes)) make_room(entry->bytes);
  auto& published = buckets_.at(bucket_of(name)).entries;
  const auto before = published.load();
  auto entries = std::make_shared<Entries>(before == nullptr ? Entries() : *before);
  auto at = std::ranges::lower_bound(*entries, name, {}, &cached_name);
  if (at != entries->end() && (*at)->name == name) {
    bytes_ -= (*at)->bytes;
    at = entries->erase(at);
  }
  if (entry != nullptr) {
    bytes_ += entry->bytes;
    entries->insert(at, std::move(entry));
  }
  published.store(std::move(entries));
  co_return;
}

void SchemaCache::make_room(std::size_t wanted) {
  while (bytes_ > 0 && bytes_ + wanted > bytes_max_) {
    auto& published = buckets_.at(next_evicted_++ % kBuckets).entries;
    const auto entries = published.load();
    if (entries == nullptr) continue;
    for (const Entry& entry : *entries) bytes_ -= entry->bytes;
    published.store(nullptr);
  }
}

}  // namespace moldau::broker
