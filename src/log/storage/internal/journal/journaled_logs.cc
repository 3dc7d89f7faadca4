#include "storage/internal/journal/journaled_logs.h"

#include <algorithm>

#include "base/planted.h"
#include "rt/scope.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

// Logs whose files are synced at one time: few, so that commits do not wait behind them; from so
// many logs on enough for the disk to take them together.
constexpr std::size_t kSyncsMax = 16;
constexpr std::size_t kManyLogs = 64;

}  // namespace

JournaledLogs::JournaledLogs(StoreState& store, const Outage& outage)
    : store_(&store), outage_(&outage), gate_opened_(*store.loop), synced_(*store.loop) {}

void JournaledLogs::add(std::uint64_t region, LogState& log, base::Offset end) {
  if (regions_.empty() || regions_.back().number < region) {
    regions_.push_back({.number = region, .logs = {}});
  }
  list(regions_.back(), log, end);
}

void JournaledLogs::list(Region& region, LogState& log, base::Offset end) {
  if (log.listed_region == region.number + 1) {
    region.logs[log.listed_at].end = end;
    return;
  }
  log.listed_region = region.number + 1;
  log.listed_at = region.logs.size();
  region.logs.push_back({.log = &log, .end = end});
}

// Also when the region is free already, since what the replay wrote is on the disk: then the next
// one that is to be free moves the log's recovery point.
void JournaledLogs::adopt(std::uint64_t region, LogState& log) {
  auto at = std::ranges::lower_bound(regions_, region, {}, &Region::number);
  if (at == regions_.end() || at->number != region) {
    at = regions_.insert(at, {.number = region, .logs = {}});
  }
  list(*at, log, log.durable_end);
}

void JournaledLogs::forget(LogState& log, bool files_whole) {
  for (Region& region : regions_) {
    for (Listed& listed : region.logs) {
      if (listed.log != &log) continue;
      listed.log = nullptr;
      if (!files_whole) kept_from_ = std::min(kept_from_, region.number);
    }
  }
  gate_opened_.notify_all();
}

std::size_t JournaledLogs::count() const {
  std::size_t most = 0;
  for (const Region& region : regions_) most = std::max(most, region.logs.size());
  return most;
}

bool JournaledLogs::is_due(const Listed& listed) {
  if (listed.log == nullptr) return false;
  if (base::planted(base::PlantedBug::kDeferredFreed) && listed.log->has_deferred()) return false;
  return listed.log->recovery_point < std::min(listed.end, listed.log->durable_end);
}

bool JournaledLogs::is_due(std::uint64_t region) const {
  for (const Region& one : regions_) {
    if (one.number > region) break;
    if (std::ranges::any_of(one.logs, [](const Listed& listed) { return is_due(listed); })) {
      return true;
    }
  }
  return false;
}

bool JournaledLogs::keeps(std::uint64_t region) const {
  return kept_from_ <= region || outage_->cause() != nullptr;
}

rt::Task<bool> JournaledLogs::flush(std::uint64_t region) {
  while (!keeps(region)) {
    if (is_due(region)) {
      if (!co_await sync_all(store_->defers() ? region : UINT64_MAX)) co_return false;
      continue;
    }
    // An error that these did not get may have gone to a sync whose task has not run yet.
    co_await store_->syncs.settle();
    if (keeps(region) || is_due(region)) continue;  // A log was closed, or adopted, meanwhile.
    drop(region);
    co_return true;
  }
  co_return false;
}

// All that can be: a log whose gate is closed is waited for when there is no other.
rt::Task<bool> JournaledLogs::sync_all(std::uint64_t last_region) {
  Syncing syncing;
  rt::Scope syncs(*store_->loop);
  const std::size_t at_once = store_->options.logs_at_once_max;
  const std::size_t running_max = count() < kManyLogs ? std::min(kSyncsMax, at_once) : at_once;
  // The lists may grow meanwhile.
  for (std::size_t region = 0; region < regions_.size(); ++region) {
    if (regions_[region].number > last_region) break;
    for (std::size_t i = 0; i < regions_[region].logs.size(); ++i) {
      const Listed listed = regions_[region].logs[i];
      if (!is_due(listed) || listed.log->syncing_for_journal) continue;
      if (!listed.log->gate.try_enter()) continue;
      listed.log->syncing_for_journal = true;
      ++syncing.begun;
      ++syncing.running;
      syncs.spawn(sync(*listed.log, syncing));
      while (syncing.running >= running_max) co_await synced_.wait();
    }
  }
  co_await syncs.join();
  if (syncing.begun == 0) co_await gate_opened_.wait();
  co_return syncing.ok;
}

// The caller has passed the log's gate.
rt::Task<> JournaledLogs::sync(LogState& log, Syncing& syncing) {
  auto synced = co_await log.committer->deferred().write_in_turn(&log);
  if (synced) synced = co_await sync_written(&log);
  if (!synced) log.fail_write(synced.error());
  syncing.ok = syncing.ok && synced.has_value();
  --syncing.running;
  log.syncing_for_journal = false;
  log.gate.leave();
  synced_.notify_all();
}

void JournaledLogs::drop(std::uint64_t region) {
  while (!regions_.empty() && regions_.front().number <= region) {
    const std::uint64_t listed_region = regions_.front().number + 1;
    for (const Listed& listed : regions_.front().logs) {
      if (listed.log == nullptr || listed.log->listed_region != listed_region) continue;
      listed.log->listed_region = 0;
    }
    regions_.pop_front();
  }
}

}  // namespace moldau::storage::internal
