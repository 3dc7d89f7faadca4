// KeyIndex follows its log: loads the runs that fit it, and reads the keys of what comes behind.
#include "lookup/key_index.h"

#include <algorithm>
#include <tuple>

#include "base/assert.h"
#include "base/planted.h"
#include "base/result.h"
#include "lookup/internal/key_run.h"
#include "lookup/internal/key_scan.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "rt/work.h"
#include "storage/tier_access.h"

namespace moldau::lookup {
namespace {

// Appends gather so long before their keys are read, unless a lookup needs them.
constexpr base::Duration kGatherTime = std::chrono::milliseconds(10);
constexpr base::Duration kFailurePause = std::chrono::seconds(1);
constexpr std::size_t kKeysReadBytes = std::size_t{256} << 10;
// What a start reads again of a log, at most.
constexpr std::size_t kTableLogBytesMax = std::size_t{16} << 20;

}  // namespace

KeyIndex::KeyIndex(IndexShare& share, storage::Log& log)
    : share_(&share),
      log_(&log),
      seed_{.low = log.topic_id().uuid.lsb, .high = log.topic_id().uuid.msb},
      past_changes_(log.past_changes()),
      table_(std::make_shared<internal::KeyTable>()),
      advancing_(*share.loop),
      appended_(*share.loop),
      runs_changed_(*share.loop),
      changed_(*share.loop) {
  ++share_->indexes;
}

KeyIndex::~KeyIndex() {
  drop_sealed(sealed_.size());
  --share_->indexes;
}

rt::Task<> KeyIndex::run() {
  rt::Scope tasks(*share_->loop);
  tasks.spawn(flush_tables());
  tasks.spawn(keep_runs());
  tasks.spawn(watch_loss());
  co_await follow();
  co_await tasks.join();
  while (finders_ > 0) co_await changed_.wait();
  ASSERT(writers_ == 0);
}

void KeyIndex::stop() {
  stop_.request_stop();
  changed_.notify_all();
}

rt::Task<> KeyIndex::remove_files() {
  ASSERT(stopped());
  forget();
  const auto paths = co_await internal::list_runs(share_, log_->path());
  for (const std::string& path : paths.value_or(std::vector<std::string>())) {
    std::ignore = co_await share_->loop->disk().remove(path);
  }
}

void KeyIndex::log_changed() {
  appended_.notify_all();
  changed_.notify_all();
}

void KeyIndex::forget() {
  ++generation_;
  loaded_ = false;
  runs_.clear();
  drop_sealed(sealed_.size());
  table_ = std::make_shared<internal::KeyTable>();
  indexed_ = base::Offset(0);
  lost_ = {};
  aborts_.clear();
  aborts_from_ = base::Offset(0);
  appended_.notify_all();
  runs_changed_.notify_all();
  changed_.notify_all();
}

void KeyIndex::align() {
  const bool rewritten = past_changes_ != log_->past_changes();
  past_changes_ = log_->past_changes();
  if (rewritten && base::planted(base::PlantedBug::kLookupIgnoresTruncation)) return;
  // Retention may overtake an index that is being built.
  if (rewritten || (loaded_ && indexed_ < log_->log_start_offset())) forget();
}

bool KeyIndex::is_outdated(std::uint64_t generation) {
  align();
  return stopped() || generation != generation_;
}

internal::RunSite KeyIndex::site() {
  return {.share = share_, .log = log_, .outdated = [this, generation = generation_] {
            return is_outdated(generation);
          }};
}

std::size_t KeyIndex::table_entries_max() const {
  const std::size_t least = share_->limits.entries_max / (kLoopEntriesMax / kTableEntriesMin) + 1;
  return std::clamp(share_->limits.entries_max / share_->indexes, std::min(least, kTableEntriesMin),
                    kTableEntriesMax);
}

bool KeyIndex::is_full(const internal::KeyTable& table) const {
  const auto segment = static_cast<std::size_t>(log_->options().segment_bytes);
  return table.size() >= table_entries_max() ||
         table.log_bytes() >= std::min(segment, kTableLogBytesMax);
}

internal::Coverage KeyIndex::coverage_of(base::Offset from, base::Offset upto) const {
  return {.from = from,
          .upto = upto,
          .last_epoch = log_->epoch_for_offset(upto - 1).value_or(base::kNoLeaderEpoch),
          .cleaned_upto = log_->cleaned_upto(),
          .doubtful = log_->lost_from().has_value()};
}

rt::Task<> KeyIndex::after_failure(storage::Error error) {
  if (stopped()) co_return;
  if (!error.offline && last_failure_.empty()) {
    LOG_WARN(share_->loop->log(), "lookup",
             "the key index of {partition} is held up, and tries again: {error}",
             log_->partition().to_string(), error.message);
  }
  last_failure_ = std::move(error.message);
  co_await rt::sleep_for(*share_->loop, kFailurePause, rt::StopToken(stop_));
}

rt::Task<> KeyIndex::follow() {
  const rt::StopToken token(stop_);
  while (!stopped()) {
    align();
    if (loaded_ && runs_need_work()) runs_changed_.notify_all();
    if (loaded_ && sealed_.size() >= kSealedTablesMax) {
      co_await runs_changed_.wait(token);
    } else if (loaded_ && indexed_ >= log_->end_offset()) {
      co_await appended_.wait(token);
      co_await rt::sleep_for(*share_->loop, kGatherTime, token);
    } else {
      auto advanced = co_await (needs_store() ? advance_from_store() : advance(log_->end_offset()));
      if (!advanced) co_await after_failure(std::move(advanced).error());
    }
  }
}

bool KeyIndex::needs_store() const {
  return loaded_ && indexed_ >= log_->log_start_offset() &&
         indexed_ < log_->local_log_start_offset();
}

rt::Task<KeyIndex::Result<void>> KeyIndex::advance(base::Offset wanted) {
  const auto turn = co_await advancing_.lock();
  co_await share_->steps.acquire(1);
  Result<void> stepped;
  if (!needs_store()) stepped = co_await step(wanted);
  co_await wait_for_flush();
  share_->steps.release(1);
  co_return stepped;
}

rt::Task<KeyIndex::Result<void>> KeyIndex::advance_from_store() {
  if (!co_await share_->downloads.acquire(1, rt::StopToken(stop_))) co_return Result<void>();
  const auto turn = co_await advancing_.lock();
  auto stepped = co_await step(log_->end_offset());
  co_await wait_for_flush();
  share_->downloads.release(1);
  changed_.notify_all();
  co_return stepped;
}

rt::Task<> KeyIndex::wait_for_flush() {
  // An index whose disk fails must not stop the others.
  const base::Instant deadline = share_->loop->now() + kFailurePause;
  while (share_->sealed_entries > share_->limits.entries_max && !sealed_.empty() &&
         last_failure_.empty() && !stopped() && share_->loop->now() < deadline) {
    co_await changed_.wait(deadline);
  }
}

void KeyIndex::drop_sealed(std::size_t count) {
  for (; count > 0; --count) {
    share_->sealed_entries -= sealed_.front()->size();
    sealed_.pop_front();
  }
}

rt::Task<KeyIndex::Result<void>> KeyIndex::step(base::Offset wanted) {
  align();
  if (stopped()) co_return Result<void>();
  if (!loaded_) co_return co_await load();
  if (indexed_ >= std::min(wanted, log_->end_offset()) || sealed_.size() >= kSealedTablesMax) {
    co_return Result<void>();
  }
  co_return co_await index_next();
}

bool KeyIndex::fits_log(const internal::KeyRun& run) const {
  const internal::Coverage& coverage = run.coverage();
  const base::TopicIdPartition& id = run.summary().log;
  if (id.topic_id != log_->topic_id() || id.partition != log_->partition().partition) return false;
  return !coverage.doubtful && coverage.upto <= log_->durable_end() &&
         coverage.last_epoch == coverage_of(coverage.from, coverage.upto).last_epoch;
}

rt::Task<KeyIndex::Result<void>> KeyIndex::load() {
  // All indexes of a node load at its start, and each load opens files.
  co_await share_->reads.acquire(1);
  const auto prepared = co_await log_->prepare();
  share_->reads.release(1);
  CO_TRY(prepared);
  align();
  const std::uint64_t generation = generation_;
  while (writers_ > 0) co_await runs_changed_.wait();
  std::vector<std::string> unused = CO_TRY(co_await internal::list_runs(share_, log_->path()));
  std::vector<RunRef> whole;
  for (const std::string& path : unused) {
    co_await share_->reads.acquire(1);
    auto opened = co_await internal::open_run(share_, path);
    share_->reads.release(1);
    RunRef run = CO_TRY(std::move(opened));
    if (run != nullptr) whole.push_back(std::move(run));
  }
  if (is_outdated(generation)) co_return Result<void>();
  // A crash may have left runs beside the one that they were merged into: the longest counts.
  std::ranges::sort(whole, {}, [](const RunRef& run) {
    return std::tuple(run->coverage().from, -run->coverage().upto.value(), run->path());
  });
  std::vector<RunRef> chain;
  base::Offset upto = log_->log_start_offset();
  for (const RunRef& run : whole) {
    const internal::Coverage& coverage = run->coverage();
    const bool follows = chain.empty() ? coverage.from <= upto : coverage.from == upto;
    if (!follows || coverage.upto <= upto || !fits_log(*run)) continue;
    chain.push_back(run);
    upto = coverage.upto;
    std::erase(unused, run->path());
  }
  for (const std::string& path : unused) std::ignore = co_await share_->loop->disk().remove(path);
  if (!chain.empty()) CO_TRY(co_await learn_aborts(log_->log_start_offset(), upto));
  if (is_outdated(generation)) co_return Result<void>();
  if (!chain.empty()) share_->loop->mark("key runs loaded");
  ASSERT(!loaded_);
  ASSERT(runs_.empty());
  ASSERT(sealed_.empty());
  runs_ = std::move(chain);
  indexed_ = upto;
  loaded_ = true;
  runs_changed_.notify_all();
  co_return Result<void>();
}

rt::Task<KeyIndex::Result<void>> KeyIndex::learn_aborts(base::Offset from, base::Offset upto) {
  const std::uint64_t generation = generation_;
  const base::Offset local = std::max(from, std::min(log_->local_log_start_offset(), upto));
  if (local > from) aborts_from_ = local;
  if (local >= upto) co_return Result<void>();
  const auto aborted = CO_TRY(co_await log_->aborted_between(local, upto));
  if (is_outdated(generation)) co_return Result<void>();
  for (const logstate::AbortedTxn& txn : aborted) {
    aborts_[{txn.producer_id, txn.last_offset}] = txn.first_offset;
  }
  co_return Result<void>();
}

rt::Task<KeyIndex::Result<internal::ScannedKeys>> KeyIndex::read_keys(base::Offset from,
                                                                      base::Offset upto) {
  if (upto.value() > internal::kEntryFieldMax) {
    co_return storage::error(storage::ErrorCode::kOffsetOutOfRange,
                             "a key index holds offsets below 2^48 only");
  }
  // Also a turn for others: the whole of a log may be in the page cache.
  co_await rt::sleep_for(*share_->loop, base::Duration(0));
  // A download has limits of its own, and must not keep other indexes from their disks.
  const bool local = from >= log_->local_log_start_offset();
  if (local) co_await share_->reads.acquire(1);
  const auto read = co_await log_->read({.from = from, .upto = upto, .bytes_max = kKeysReadBytes});
  if (local) share_->reads.release(1);
  if (!read) co_return std::unexpected(read.error());
  // Compaction has left nothing there.
  if (read->batches.empty()) co_return internal::ScannedKeys{.entries = {}, .upto = upto};
  const auto batches = internal::batches_in(read->batches);
  if (!batches) co_return storage::error(batches.error());
  const auto scan = [all = std::span(*batches), from, seed = seed_] {
    return internal::scan_keys(all, from, seed, kTableEntriesMax);
  };
  record::Result<internal::ScannedKeys> scanned;
  if (read->batches.size() > 4 * kKeysReadBytes || internal::has_compressed(*batches)) {
    scanned = co_await rt::run_work(*share_->loop, scan);
  } else {
    scanned = scan();
  }
  if (!scanned) co_return storage::error(scanned.error());
  co_return std::move(*scanned);
}

rt::Task<std::optional<base::Offset>> KeyIndex::end_of_loss(base::Offset from) {
  const auto remote = storage::TierAccess(*log_).remote();
  const base::Offset local = log_->local_log_start_offset();
  if (remote == nullptr || from >= local) co_return std::nullopt;
  co_return co_await remote->lost_upto({from, local}, rt::StopToken(stop_));
}

rt::Task<> KeyIndex::watch_loss() {
  const rt::StopToken token(stop_);
  while (!stopped()) {
    if (!has_loss()) {
      co_await runs_changed_.wait(token);
      continue;
    }
    const std::uint64_t generation = generation_;
    const auto read =
        co_await read_keys(std::max(lost_.from, log_->log_start_offset()), lost_.upto);
    if (read && !is_outdated(generation)) forget();
    co_await rt::sleep_for(*share_->loop, kFailurePause, token);
  }
}

rt::Task<KeyIndex::Result<void>> KeyIndex::index_next() {
  const std::uint64_t generation = generation_;
  const base::Offset cleaned = log_->cleaned_upto();
  const base::Offset from = indexed_;
  auto scanned = co_await read_keys(from, log_->end_offset());
  std::optional<base::Offset> lost_upto;
  if (!scanned && !is_outdated(generation)) lost_upto = co_await end_of_loss(from);
  if (is_outdated(generation)) co_return Result<void>();
  if (lost_upto) {
    ASSERT(*lost_upto > from);
    lost_ = {from, *lost_upto};
    scanned = internal::ScannedKeys{.entries = {}, .upto = lost_.upto};
    runs_changed_.notify_all();
  }
  if (!scanned) co_return std::unexpected(scanned.error());
  if (scanned->has_abort) CO_TRY(co_await learn_aborts(from, scanned->upto));
  if (is_outdated(generation)) co_return Result<void>();
  ASSERT(loaded_);
  ASSERT(indexed_ == from);
  ASSERT(sealed_.size() < kSealedTablesMax);
  internal::Coverage coverage = coverage_of(from, scanned->upto);
  coverage.cleaned_upto = cleaned;
  // No run stores `lost_`, so the next load must meet the loss again.
  coverage.doubtful = coverage.doubtful || lost_upto.has_value();
  table_->add(coverage, scanned->entries, scanned->bytes);
  indexed_ = scanned->upto;
  if (is_full(*table_)) {
    share_->sealed_entries += table_->size();
    sealed_.push_back(std::exchange(table_, std::make_shared<internal::KeyTable>()));
    // It will be as large, and its last piece goes beyond the limit.
    const std::size_t expected = std::min(sealed_.back()->size(), table_entries_max());
    table_->reserve(expected + (expected / 8));
    runs_changed_.notify_all();
  }
  co_return Result<void>();
}

}  // namespace moldau::lookup
