// KeyIndex finds the records of a key in one log. It holds an entry for every record with a key, up
// to the log's end: the newest in a table in memory, the others in runs on the disk. Whether a
// record counts is decided when it is asked for, by the log: it may be gone, above the high
// watermark, or part of a transaction. The index never is the only one to know something. The
// log's loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/sip_hash.h"
#include "base/time.h"
#include "lookup/index_share.h"
#include "lookup/version.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/log.h"
#include "storage/remote_part.h"

namespace moldau::lookup {

namespace internal {
struct KeyedRecord;
class KeyEntry;
class KeyRun;
class KeyTable;
struct Coverage;
struct Probe;
struct RunSite;
struct ScannedKeys;
}  // namespace internal

// A producer hears of its commit before the partitions do. So long a lookup waits for the marker
// of a transaction that has written its key.
inline constexpr base::Duration kOpenTransactionWait = std::chrono::milliseconds(250);

struct Question {
  std::span<const base::SharedBytes> keys;
  std::optional<base::Timestamp> at = std::nullopt;  // no record of a later time
  std::optional<base::Offset> below = std::nullopt;
  base::Instant deadline = base::kNever;
  // After so many bytes of records the remaining keys are left for another question.
  std::size_t bytes_max = SIZE_MAX;
};

struct Found {
  std::size_t keys_done = 0;  // the first ones
  // By the index of their keys; none for a key that the log does not have.
  std::vector<std::pair<std::size_t, Version>> versions;
  std::size_t bytes = 0;
  bool past_removed = false;  // with `at`: a version is left out, since it may not be that of then
};

struct Failure {
  bool passes = false;  // the index or the high watermark has not caught up yet
  std::string message;
};

class KeyIndex {
 public:
  KeyIndex(IndexShare& share, storage::Log& log);
  KeyIndex(const KeyIndex&) = delete;
  KeyIndex& operator=(const KeyIndex&) = delete;
  ~KeyIndex();

  // Keeps the index up with the log until stop(), and ends when nobody uses the index any more.
  rt::Task<> run();
  void stop();
  [[nodiscard]] bool stopped() const { return stop_.stop_requested(); }
  // After run().
  rt::Task<> remove_files();

  // Its end, its high watermark or its segments have changed.
  void log_changed();

  // The newest committed record of each key among all that were appended before the call.
  rt::Task<std::expected<Found, Failure>> find(Question question);

  [[nodiscard]] std::size_t run_count() const { return runs_.size(); }

 private:
  template <class T>
  using Result = storage::Result<T>;
  template <class T>
  using Outcome = std::expected<T, Failure>;
  using RunRef = std::shared_ptr<internal::KeyRun>;
  using TableRef = std::shared_ptr<internal::KeyTable>;
  struct Search;

  // key_index.cc: following the log.
  // Forgets what no longer fits the log. Whoever comes back from an await calls it.
  void align();
  void forget();
  [[nodiscard]] bool is_outdated(std::uint64_t generation);
  [[nodiscard]] internal::RunSite site();
  [[nodiscard]] std::size_t table_entries_max() const;
  [[nodiscard]] bool is_full(const internal::KeyTable& table) const;
  [[nodiscard]] internal::Coverage coverage_of(base::Offset from, base::Offset upto) const;
  rt::Task<> follow();
  // The next keys are only in tiered storage. follow() alone reads those: a lookup has a deadline.
  [[nodiscard]] bool needs_store() const;
  // One step towards the log's end, unless that needs the store.
  rt::Task<Result<void>> advance(base::Offset wanted);
  rt::Task<Result<void>> advance_from_store();
  rt::Task<Result<void>> step(base::Offset wanted);
  // While the loop has too many entries that wait for their files.
  rt::Task<> wait_for_flush();
  void drop_sealed(std::size_t count);
  rt::Task<Result<void>> load();
  [[nodiscard]] bool fits_log(const internal::KeyRun& run) const;
  rt::Task<Result<void>> index_next();
  // Where the index goes on if tiered storage has lost the records at that offset.
  rt::Task<std::optional<base::Offset>> end_of_loss(base::Offset from);
  // Forgets the index once `lost_` can be read again.
  rt::Task<> watch_loss();
  [[nodiscard]] bool has_loss() const { return lost_.upto > log_->log_start_offset(); }
  rt::Task<Result<internal::ScannedKeys>> read_keys(base::Offset from, base::Offset upto);
  rt::Task<Result<void>> learn_aborts(base::Offset from, base::Offset upto);
  // Logs a failure that is new, and pauses.
  rt::Task<> after_failure(storage::Error error);

  // key_index_upkeep.cc: runs.
  rt::Task<> flush_tables();
  rt::Task<Result<void>> flush_one();
  rt::Task<> keep_runs();
  [[nodiscard]] bool is_stale(const internal::KeyRun& run) const;
  [[nodiscard]] bool runs_need_work() const;
  rt::Task<Result<void>> work_on_runs();
  rt::Task<Result<void>> rebuild(std::vector<RunRef> old, std::vector<RunRef>* made);
  rt::Task<> forget_cleaned_aborts();
  // True when one was damaged: the index is then loaded anew without it.
  rt::Task<bool> drop_damaged(std::vector<RunRef> runs);

  // key_index_find.cc
  // False when the deadline is over, or the index stops.
  rt::Task<bool> changes_before(base::Instant deadline);
  rt::Task<Outcome<void>> catch_up(base::Instant deadline);
  rt::Task<Outcome<Found>> find_all(Search* search);
  rt::Task<Outcome<std::optional<Version>>> find_one(Search* search, base::SharedBytes key,
                                                     internal::Probe probe);
  // As find_one(), but nothing when compaction may have removed a later version before that time.
  rt::Task<Outcome<std::optional<Version>>> find_in_past(Search* search, base::SharedBytes key,
                                                         internal::Probe probe);
  [[nodiscard]] std::optional<internal::KeyEntry> newest_in_tables(const internal::Probe& probe);
  [[nodiscard]] RunRef newest_run_for(const internal::Probe& probe) const;
  rt::Task<Outcome<std::optional<internal::KeyEntry>>> newest_entry(internal::Probe probe);
  rt::Task<std::optional<internal::KeyedRecord>> read_placed(internal::KeyEntry entry);
  rt::Task<Result<std::optional<internal::KeyedRecord>>> read_in_batch(base::Offset offset);
  rt::Task<Outcome<bool>> counts(Search* search, base::Offset offset,
                                 std::optional<base::ProducerId> producer);
  // Of a record whose transaction has ended below `indexed_`.
  rt::Task<Outcome<bool>> is_committed(base::Offset offset, base::ProducerId producer);

  IndexShare* share_;
  storage::Log* log_;
  base::SipKey seed_;
  // Grows when all is forgotten; what was begun before is then dropped.
  std::uint64_t generation_ = 0;
  std::uint64_t past_changes_;
  bool loaded_ = false;
  // In this order they cover the log from its start to `indexed_`, without a gap.
  std::vector<RunRef> runs_;
  std::deque<TableRef> sealed_;
  TableRef table_;
  base::Offset indexed_{0};
  // The last range whose keys are unknown. Only a record behind it is surely its key's newest.
  storage::OffsetRange lost_;
  // By producer and marker: the first offset. All whose markers lie from `aborts_from_` to
  // `indexed_`. The store is asked about earlier ones only when a lookup meets their records.
  std::map<std::pair<base::ProducerId, base::Offset>, base::Offset> aborts_;
  base::Offset aborts_from_{0};
  std::size_t writers_ = 0;  // of run files
  std::size_t finders_ = 0;
  std::string last_failure_;
  rt::Mutex advancing_;
  rt::Signal appended_;
  rt::Signal runs_changed_;  // or the sealed tables, or the number of writers
  rt::Signal changed_;       // for lookups: anything
  rt::StopSource stop_;
};

}  // namespace moldau::lookup
