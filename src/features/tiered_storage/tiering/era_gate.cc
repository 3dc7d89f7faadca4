#include "tiering/era_gate.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "base/result.h"

namespace moldau::tiering {
namespace {

// Not a refusal, which callers take for a lasting fault of the object.
std::unexpected<objects::Error> not_admitted(std::string why) {
  return std::unexpected(
      objects::Error{.kind = objects::Error::Kind::kUnavailable, .message = std::move(why)});
}

}  // namespace

rt::Task<Result<std::optional<StoredEra>>> read_era(objects::Store* store, std::string cluster_id,
                                                    base::Uuid chain, objects::Limit limit) {
  const std::string key = tier::eras_prefix(cluster_id) + chain.to_string();
  auto object = co_await store->get(key, limit);
  if (!object && object.error().kind == objects::Error::Kind::kAbsent) {
    CO_TRY(co_await find_marker(store, tier::marker_key(cluster_id), limit));
    co_return std::nullopt;
  }
  if (!object) co_return std::unexpected(std::move(object).error());
  auto mark = tier::decode<tier::OwnerRecord>(object->bytes.span());
  const std::optional<config::Era> era = mark ? config::Era::parse(mark->era) : std::nullopt;
  if (!era || era->chain != chain || mark->highest_epoch < era->first_epoch) {
    co_return refusal("the object " + key +
                      " is damaged: " + (mark ? "its fields do not fit together" : mark.error()) +
                      ". Stop every copy of this cluster, and delete the object");
  }
  co_return StoredEra{.era = *era, .mark = std::move(*mark), .version = std::move(object->version)};
}

// The broker's verdict may be old, as in a process that was paused during a take-over.
rt::Task<Result<void>> EraGate::admit(objects::Limit limit) {
  if (base::planted(base::PlantedBug::kCopyChangesStore)) co_return Result<void>();
  if (!tier_->ownership().barred.empty()) co_return not_admitted(tier_->ownership().barred);
  const std::optional<config::Era> own = tier_->ownership().era;
  const base::Instant began = tier_->loop().now();
  if (!own || began < open_until_) co_return Result<void>();
  const auto found = co_await read_era(store_, tier_->cluster_id(), own->chain, limit);
  if (!found) co_return not_admitted(found.error().message);
  const std::optional<StoredEra>& stored = *found;
  if (stored && stored->era.id != own->id &&
      config::compare_eras(stored->era, *own) == config::EraOrder::kParted) {
    co_return not_admitted("the store was taken over in an era that this broker does not know");
  }
  open_until_ = std::max(open_until_, began + kEraLease);
  co_return Result<void>();
}

rt::Task<Result<void>> EraGate::put(std::string key, objects::Source* source,
                                    objects::Limit limit) {
  CO_TRY(co_await admit(limit));
  co_return co_await store_->put(std::move(key), source, limit);
}

rt::Task<Result<objects::Version>> EraGate::put_if(std::string key, base::SharedBytes bytes,
                                                   std::optional<objects::Version> expected,
                                                   objects::Limit limit) {
  CO_TRY(co_await admit(limit));
  co_return co_await store_->put_if(std::move(key), std::move(bytes), std::move(expected), limit);
}

rt::Task<Result<void>> EraGate::copy(std::string from, std::string to, objects::Limit limit) {
  CO_TRY(co_await admit(limit));
  co_return co_await store_->copy(std::move(from), std::move(to), limit);
}

rt::Task<Result<void>> EraGate::remove(std::string key, objects::Limit limit) {
  CO_TRY(co_await admit(limit));
  co_return co_await store_->remove(std::move(key), limit);
}

rt::Task<Result<std::size_t>> EraGate::sweep(std::string prefix, base::Duration age,
                                             objects::Limit limit) {
  CO_TRY(co_await admit(limit));
  co_return co_await store_->sweep(std::move(prefix), age, limit);
}

rt::Task<Result<objects::Object>> EraGate::get(std::string key, objects::Limit limit) {
  co_return co_await store_->get(std::move(key), limit);
}

rt::Task<Result<base::SharedBytes>> EraGate::get_range(std::string key, std::uint64_t position,
                                                       std::size_t length, objects::Limit limit) {
  co_return co_await store_->get_range(std::move(key), position, length, limit);
}

rt::Task<Result<std::uint64_t>> EraGate::size(std::string key, objects::Limit limit) {
  co_return co_await store_->size(std::move(key), limit);
}

rt::Task<Result<objects::Page>> EraGate::list(objects::ListRequest request, objects::Limit limit) {
  co_return co_await store_->list(std::move(request), limit);
}

}  // namespace moldau::tiering
