// Retention in the store, and how the manifest's start and the log's follow each other.
#include <algorithm>
#include <utility>

#include "base/result.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

constexpr std::size_t kExpiredPagesAtOnce = 8;

}  // namespace

rt::Task<TieredLog::Done> TieredLog::expire(Visit* visit) {
  const config::ProtectedConfig& config = visit->config();
  // The store may still apply a commit that has failed, until a claim fences it.
  if (leading_.expiry != nullptr) CO_TRY(co_await claim(visit));
  // The visit has the settings from its beginning, and a hold may have come since.
  const storage::Removal retention{.who = storage::Remover::kRetention,
                                   .spared_age = config.protection.protected_age()};
  // Else the log's own retention moves the log start, and the manifest follows.
  const bool retains = log_->options().cleanup_delete &&
                       storage::may_remove(retention, log_->removal_facts()) &&
                       (log_->log_start_offset() < log_->local_log_start_offset() ||
                        (!config.cleanup_compact && !config.remote_copy_disabled));
  base::Milliseconds64 extension(0);
  const auto terms = [&] {
    if (access_.is_loaded()) uncopied_ = access_.size_from(manifest().end);
    const base::Timestamp now = tier_->loop().time_bounds().earliest;
    const std::int64_t kept_ms = log_->options().retention_pause.extend(config.retention_time, now);
    return tier::Expiry::Terms{
        .log_start = log_->log_start_offset(),
        .high_watermark = log_->high_watermark(),
        .retention_ms = retains ? kept_ms : -1,
        .retention_bytes = retains ? config.retention_bytes : -1,
        .uncopied_bytes = manifest().end < log_->end_offset() ? uncopied_.at_least : 0,
        .now = now - extension.count(),
        .garbage_due = garbage_due(*visit)};
  };
  // Copying cannot go on behind a gap.
  const bool waits = tier_->ownership().is_held && log_->log_start_offset() <= manifest().end;
  const auto is_due = [&] {
    return !waits && tier::Expiry(manifest(), terms()).is_due(manifest());
  };
  if (retains && is_due()) extension = co_await log_->retention_extension(manifest().end);
  if (is_due()) {
    CO_TRY(co_await claim(visit));
    // What is known of the uncopied bytes of a log that is not loaded may be too much.
    if (manifest().end < log_->end_offset()) CO_TRY(of_log(co_await access_.load()));
    tier::Manifest next = manifest();
    tier::Expiry expiry(next, terms());
    for (std::size_t pages = 0; pages < kExpiredPagesAtOnce && expiry.needs_page(next); ++pages) {
      const tier::Page page = CO_TRY(co_await visit->store().read_page(next.pages.front()));
      expiry.drop_from_page(next, page);
    }
    expiry.finish(next);
    visit->more = visit->more || expiry.needs_page(next);
    CO_TRY(
        co_await commit(visit, std::move(next), retains ? std::optional(retention) : std::nullopt));
  }
  if (std::min(manifest().start, log_->high_watermark()) > log_->log_start_offset()) {
    CO_TRY(co_await claim(visit));
    if (visit->stop->stop_requested()) co_return stopped();
    CO_TRY(
        of_log(co_await access_.raise_start(std::min(manifest().start, log_->high_watermark()))));
  }
  leading_.expiry = nullptr;
  co_return Done();
}

}  // namespace moldau::tiering
