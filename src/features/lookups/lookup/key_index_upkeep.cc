// KeyIndex keeps its runs: full tables become files, small runs become one, and those of records
// that retention or compaction took go or are made anew.
#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "lookup/internal/key_run.h"
#include "lookup/internal/key_scan.h"
#include "lookup/key_index.h"
#include "rt/sleep.h"

namespace moldau::lookup {
namespace {

using RunList = std::vector<internal::RunRef>;

// A truncation may take the offsets that a flush waits for, so it looks and does not await them.
constexpr base::Duration kDurableLook = std::chrono::milliseconds(2);

// Empty when no merge is due.
RunList runs_to_merge(const RunList& runs) {
  std::vector<std::uint64_t> entries;
  entries.reserve(runs.size());
  for (const internal::RunRef& run : runs) entries.push_back(run->summary().entries);
  const std::optional<std::size_t> first = internal::pick_merge(entries);
  if (!first) return {};
  const auto window = std::span(runs).subspan(*first, internal::kMergedRuns);
  return {window.begin(), window.end()};
}

void replace_runs(RunList& runs, const RunList& old, const RunList& made) {
  ASSERT(!old.empty());
  const auto first = std::ranges::search(runs, old).begin();
  ASSERT(first != runs.end());
  runs.insert(runs.erase(first, first + std::ssize(old)), made.begin(), made.end());
}

rt::Task<storage::Result<void>> merge_while_due(internal::RunSite site, RunList* runs) {
  for (RunList old = runs_to_merge(*runs); !old.empty(); old = runs_to_merge(*runs)) {
    const internal::RunRef merged = CO_TRY(co_await internal::merge_runs(site, old));
    replace_runs(*runs, old, {merged});
    co_await internal::remove_runs(site.share, old);
  }
  co_return storage::Result<void>();
}

}  // namespace

rt::Task<> KeyIndex::flush_tables() {
  while (!stopped()) {
    if (sealed_.empty()) {
      co_await runs_changed_.wait(rt::StopToken(stop_));
    } else if (auto flushed = co_await flush_one(); !flushed) {
      co_await after_failure(std::move(flushed).error());
    }
  }
}

rt::Task<KeyIndex::Result<void>> KeyIndex::flush_one() {
  const std::uint64_t generation = generation_;
  const TableRef table = sealed_.front();
  // What is not durable may be taken back, and its offsets given again in the same epoch.
  while (!is_outdated(generation) && log_->durable_end() < table->coverage().upto) {
    co_await rt::sleep_for(*share_->loop, kDurableLook, rt::StopToken(stop_));
  }
  if (is_outdated(generation)) co_return Result<void>();
  ++writers_;
  const auto run = co_await internal::write_run(site(), table);
  --writers_;
  runs_changed_.notify_all();
  if (is_outdated(generation)) co_return Result<void>();
  ASSERT(!sealed_.empty());
  ASSERT(sealed_.front() == table);
  runs_.push_back(CO_TRY(run));
  drop_sealed(1);
  last_failure_.clear();
  changed_.notify_all();
  share_->loop->mark("key run written");
  co_return Result<void>();
}

// Its entries of removed records take room, and the others have moved in their batches.
bool KeyIndex::is_stale(const internal::KeyRun& run) const {
  const base::Offset cleaned = log_->cleaned_upto();
  return run.coverage().from < cleaned && run.coverage().cleaned_upto < cleaned;
}

bool KeyIndex::runs_need_work() const {
  if (runs_.empty()) return false;
  return runs_.front()->coverage().upto <= log_->log_start_offset() ||
         std::ranges::any_of(runs_, [this](const RunRef& run) { return is_stale(*run); }) ||
         !runs_to_merge(runs_).empty();
}

rt::Task<> KeyIndex::keep_runs() {
  const rt::StopToken token(stop_);
  while (!stopped()) {
    align();
    if (!runs_need_work()) {
      co_await runs_changed_.wait(token);
      continue;
    }
    if (!co_await share_->merges.acquire(1, token)) co_return;
    align();
    const std::uint64_t generation = generation_;
    ++writers_;
    auto worked = co_await work_on_runs();
    --writers_;
    runs_changed_.notify_all();
    share_->merges.release(1);
    if (worked || is_outdated(generation) || co_await drop_damaged(runs_)) continue;
    co_await after_failure(std::move(worked).error());
  }
}

// Only this changes runs that are there; flushes add to their end meanwhile.
rt::Task<KeyIndex::Result<void>> KeyIndex::work_on_runs() {
  const std::uint64_t generation = generation_;
  const base::Offset start = log_->log_start_offset();
  const auto stale = [this](const RunRef& run) { return is_stale(*run); };
  const auto kept = std::ranges::find_if(
      runs_, [start](const RunRef& run) { return run->coverage().upto > start; });
  RunList old(runs_.begin(), kept);
  RunList made;
  Result<void> outcome;
  if (!old.empty()) {
    std::erase_if(aborts_, [start](const auto& txn) { return txn.first.second < start; });
  } else if (const auto first = std::ranges::find_if(runs_, stale); first != runs_.end()) {
    old.assign(first, std::find_if_not(first, runs_.end(), stale));
    outcome = co_await rebuild(old, &made);
  } else {
    old = runs_to_merge(runs_);
    if (old.empty()) co_return outcome;
    made.push_back(CO_TRY(co_await internal::merge_runs(site(), old)));
    share_->loop->mark("key runs merged");
  }
  const bool counts = outcome && !is_outdated(generation);
  if (counts) replace_runs(runs_, old, made);
  co_await internal::remove_runs(share_, counts ? old : made);
  co_return outcome;
}

rt::Task<KeyIndex::Result<void>> KeyIndex::rebuild(std::vector<RunRef> old,
                                                   std::vector<RunRef>* made) {
  const internal::RunSite to = site();
  const base::Offset cleaned = log_->cleaned_upto();
  const base::Offset upto = old.back()->coverage().upto;
  auto table = std::make_shared<internal::KeyTable>();
  for (base::Offset from = old.front()->coverage().from; from < upto;) {
    const base::Offset first = std::max(from, log_->log_start_offset());
    internal::ScannedKeys scanned{.entries = {}, .upto = upto};
    if (first < upto) scanned = CO_TRY(co_await read_keys(first, upto));
    if (to.outdated()) co_return Result<void>();
    internal::Coverage coverage = coverage_of(std::exchange(from, scanned.upto), scanned.upto);
    coverage.cleaned_upto = cleaned;
    table->add(coverage, scanned.entries, scanned.bytes);
    if (from < upto && table->size() < kTableEntriesMax) continue;
    made->push_back(CO_TRY(co_await internal::write_run(to, table)));
    table = std::make_shared<internal::KeyTable>();
    CO_TRY(co_await merge_while_due(to, made));
  }
  share_->loop->mark("key runs rebuilt");
  if (!aborts_.empty()) co_await forget_cleaned_aborts();
  co_return Result<void>();
}

rt::Task<> KeyIndex::forget_cleaned_aborts() {
  const base::Offset cleaned = log_->cleaned_upto();
  const auto left = co_await log_->aborted_between(log_->log_start_offset(), cleaned);
  // A lookup may hold a record that it has read before compaction took it.
  if (!left || finders_ > 0) co_return;
  std::set<base::Offset> markers;
  for (const logstate::AbortedTxn& txn : *left) markers.insert(txn.last_offset);
  std::erase_if(aborts_, [&](const auto& txn) {
    return txn.first.second < cleaned && !markers.contains(txn.first.second);
  });
}

rt::Task<bool> KeyIndex::drop_damaged(std::vector<RunRef> runs) {
  std::erase_if(runs, [this](const RunRef& run) {
    return !run->damaged() || std::ranges::count(runs_, run) == 0;
  });
  if (runs.empty()) co_return false;
  LOG_WARN(share_->loop->log(), "lookup",
           "{path} is damaged or missing: the key index is built anew from offset {offset} on",
           runs.front()->path(), runs.front()->coverage().from);
  share_->loop->mark("key run damaged");
  forget();
  ++writers_;  // The load must not find them.
  co_await internal::remove_runs(share_, std::move(runs));
  --writers_;
  runs_changed_.notify_all();
  co_return true;
}

}  // namespace moldau::lookup
