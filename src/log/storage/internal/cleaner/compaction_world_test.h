// A world with one compacted log: a writer of few keys, readers, truncation, DeleteRecords, clean
// stops and crashes at random moments, while cleaners with little memory work on it. After each
// start, and at the end, the log is held against what was written. problem() says what is wrong, so
// that a test of planted bugs can use the same world.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "record/builder.h"
#include "record/reader.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "storage/internal/world_test.h"

namespace moldau::storage::testing {

struct KeyedRecord {
  std::string key;
  std::optional<std::string> value;
  friend bool operator==(const KeyedRecord&, const KeyedRecord&) = default;
};

// The records of a read's answer, by offset.
inline std::map<Offset, KeyedRecord> keyed_records(const base::ByteChain& chain) {
  std::map<Offset, KeyedRecord> records;
  record::CodecContexts contexts;
  record::BatchIterator batches(chain.flatten());
  for (auto batch = batches.next(); batch && batch->has_value(); batch = batches.next()) {
    EXPECT_TRUE((*batch)->check_crc().has_value());
    auto reader = record::RecordReader::open(**batch, contexts);
    EXPECT_TRUE(reader.has_value());
    record::RecordView record;
    while (reader->next(record).value_or(false)) {
      KeyedRecord& into = records[record.offset];
      into.key = std::string(base::as_text(record.key.value_or(base::Bytes{})));
      if (record.value.has_value()) into.value = std::string(base::as_text(*record.value));
    }
  }
  return records;
}

class CompactionWorld {
 public:
  explicit CompactionWorld(std::uint64_t seed)
      : rng_(seed), world_(seed, storage_options(rng_), 1 + rng_.below(2)) {
    defer_by_seed(world_, seed);
    options_ = {.segment_bytes = 1'500 + static_cast<std::int32_t>(rng_.below(4'000)),
                .index_interval_bytes = 200,
                .cleanup_delete = rng_.chance(1, 4),
                .cleanup_compact = true,
                .min_dirty_ratio = rng_.chance(1, 2) ? 0.01 : 0.4,
                .min_compaction_lag = base::Milliseconds64(rng_.chance(1, 4) ? 50 : 0),
                .max_compaction_lag = base::Milliseconds64(rng_.chance(1, 4) ? 100 : INT64_MAX),
                .delete_retention = base::Milliseconds64(rng_.chance(1, 2) ? 30 : 5'000),
                .file_delete_delay = base::Milliseconds64(rng_.below(100))};
  }

  void run() {
    const auto lives = 2 + rng_.below(3);
    for (std::uint64_t i = 0; i <= lives && problem_.empty(); ++i) {
      const bool last = i == lives;
      const bool stops = last || rng_.chance(1, 5);
      live(stops);
      if (!problem_.empty()) return;
      if (!stops) {
        world_.crash(sim::CrashKind::kRandom);
      } else if (const auto closed = world_.stop(); !closed) {
        problem_ = "the clean stop failed: " + closed.error().message;
      }
    }
  }

  [[nodiscard]] const std::string& problem() const { return problem_; }
  [[nodiscard]] const World& world() const { return world_; }

 private:
  struct Written {
    KeyedRecord record;
    base::Timestamp time;
  };
  struct Batch {
    Offset base{0};
    base::Sequence sequence{0};
    std::vector<KeyedRecord> records;
  };

  static StorageOptions storage_options(base::Rng& rng) {
    StorageOptions options;
    options.journal_bytes_max = std::size_t{1} << 20;
    options.store.in_place_bytes = rng.chance(1, 2) ? 500 : 100'000;
    options.store.checkpoint_bytes = 2'000 + rng.below(20'000);
    options.store.tail_cache_bytes_max = rng.chance(1, 2) ? 500 : 10'000'000;
    options.store.open_files_max = rng.chance(1, 4) ? 2 : 100;
    options.recovery_point_interval = base::Milliseconds64(50 + static_cast<int>(rng.below(2000)));
    options.high_watermark_interval = options.recovery_point_interval;
    options.retention_interval = base::Milliseconds64(40);
    options.cleaner =
        CleanerOptions{.threads = 1 + rng.below(2),
                       .dedupe_bytes = std::size_t{rng.chance(1, 3) ? 250U : 100'000U},
                       .io_buffer_bytes = 200 + rng.below(20'000),
                       .io_bytes_per_second = rng.chance(1, 4) ? 500'000.0 : 0.0,
                       .backoff = base::Milliseconds64(5 + static_cast<int>(rng.below(40)))};
    return options;
  }

  // As World::open(), but a log that cannot be opened is a finding.
  Result<Log*> open() {
    const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                       .topic_id = base::TopicId(uuid(100)),
                       .options = options_};
    DataDirectory& directory = **world_.storage->place(spec);
    LogStore& store = world_.storage->store(0);
    auto log = world_.run(0, store.open(directory, spec, nullptr));
    if (!log && log.error().code == ErrorCode::kInconsistentTopicId) {
      // A crash came before the topic's id was on the disk.
      TRY(world_.run(0, store.set_aside(directory, spec.partition)));
      log = world_.run(0, store.open(directory, spec, nullptr));
    }
    if (log) TRY(world_.run(0, (*log)->prepare()));
    return log;
  }

  void live(bool in_order) {
    world_.start(rng_.chance(4, 5));
    const auto log = open();
    if (!log) {
      problem_ = "the log cannot be opened: " + log.error().message;
      return;
    }
    log_ = *log;
    ++epoch_;
    forget_lost();
    check();
    if (!problem_.empty()) return;
    check_duplicate();
    auto& loop = world_.node->loop(0);
    rt::Scope scope(loop);
    scope.spawn(write(*this, loop, scope.token()));
    scope.spawn(read(*this, loop, scope.token()));
    world_.simulation.run_for(std::chrono::microseconds(1 + rng_.below(600'000)));
    scope.stop();
    if (!in_order) return;
    world_.run(0, scope.join());
    if (rng_.chance(1, 2)) world_.simulation.run_for(300ms);  // Cleaners catch up.
    check();
  }

  [[nodiscard]] base::Timestamp now() { return world_.node->loop(0).wall_now(); }

  // --- Writing ----------------------------------------------------------------------------------

  Batch next_batch() {
    Batch batch{.base = log_->end_offset(), .sequence = next_sequence_};
    for (std::uint64_t i = 0; i <= rng_.below(3); ++i) {
      KeyedRecord record{.key = "key" + std::to_string(rng_.below(12)), .value = std::nullopt};
      if (!rng_.chance(1, 5)) {
        record.value = std::to_string(++written_) + std::string(rng_.below(150), '.');
      }
      batch.records.push_back(std::move(record));
    }
    return batch;
  }

  Result<AppendInfo> append(const Batch& batch) {
    record::CodecContexts contexts;
    record::BatchBuilder builder(
        {.compression = {.codec = rng_.chance(1, 3) ? record::Codec::kZstd : record::Codec::kNone},
         .producer_id = producer_,
         .producer_epoch = base::ProducerEpoch(0),
         .base_sequence = batch.sequence});
    for (const KeyedRecord& record : batch.records) {
      std::optional<base::Bytes> value;
      if (record.value.has_value()) value = base::as_bytes(*record.value);
      EXPECT_TRUE(
          builder.add({.timestamp = now(), .key = base::as_bytes(record.key), .value = value})
              .has_value());
    }
    return log_->append_as_leader(*builder.finish(contexts), LeaderEpoch(epoch_),
                                  logstate::AppendOrigin::kClient);
  }

  static rt::Task<> write(CompactionWorld& self, rt::Loop& loop, rt::StopToken token) {
    while (!token.stop_requested() && self.problem_.empty()) {
      const Batch batch = self.next_batch();
      const auto info = self.append(batch);
      if (!info) {
        self.problem_ = "an append failed: " + info.error().message;
        co_return;
      }
      self.remember(batch);
      const auto durable = co_await self.log_->wait_durable(info->last_offset + 1, token);
      if (!durable) co_return;
      self.acknowledged_ = std::max(self.acknowledged_, info->last_offset + 1);
      self.log_->set_high_watermark(self.log_->durable_end());
      if (self.rng_.chance(1, 3)) {
        co_await rt::sleep_for(loop, std::chrono::microseconds(self.rng_.below(3'000)), token);
      }
      if (self.rng_.chance(1, 150)) co_await cut_end(self);
      if (self.rng_.chance(1, 150)) co_await cut_start(self);
    }
  }

  void remember(const Batch& batch) {
    Offset offset = batch.base;
    for (const KeyedRecord& record : batch.records) {
      history_[offset] = {.record = record, .time = now()};
      offset = offset + 1;
    }
    last_batch_ = batch;
    next_sequence_ =
        record::next_sequence(batch.sequence, static_cast<std::int32_t>(batch.records.size()));
  }

  [[nodiscard]] Offset somewhere() {
    const auto size = log_->end_offset() - log_->log_start_offset();
    return log_->log_start_offset() +
           static_cast<std::int64_t>(rng_.below(static_cast<std::uint64_t>(size + 1)));
  }

  static rt::Task<> cut_end(CompactionWorld& self) {
    // Only where nothing was compacted away: a border of batches.
    const Offset offset = self.last_batch_.has_value() ? self.last_batch_->base : Offset(0);
    if (offset < self.log_->log_start_offset()) co_return;
    self.acknowledged_ = std::min(self.acknowledged_, offset);
    const auto cut = co_await self.log_->truncate_to(offset);
    if (!cut) self.problem_ = "a truncation failed: " + cut.error().message;
    self.forget_from(offset);
  }

  static rt::Task<> cut_start(CompactionWorld& self) {
    const auto moved = co_await self.log_->delete_records_to(
        std::min(self.somewhere(), self.log_->high_watermark()));
    if (!moved) self.problem_ = "DeleteRecords failed: " + moved.error().message;
  }

  void forget_from(Offset offset) {
    history_.erase(history_.lower_bound(offset), history_.end());
    last_batch_.reset();
    producer_ = producer_ + 1;  // What it sent is gone: another one goes on.
    next_sequence_ = base::Sequence(0);
  }

  // After a crash: what nobody was told of may be gone.
  void forget_lost() {
    if (log_->end_offset() < acknowledged_) {
      problem_ = "the log ends at " + std::to_string(log_->end_offset().value()) + ", although " +
                 std::to_string(acknowledged_.value()) + " was acknowledged";
    }
    if (history_.empty() || history_.rbegin()->first < log_->end_offset()) return;
    forget_from(log_->end_offset());
  }

  // --- Looking ----------------------------------------------------------------------------------

  void hold_against_history(const std::map<Offset, KeyedRecord>& records) {
    for (const auto& [offset, record] : records) {
      const auto at = history_.find(offset);
      if (at != history_.end() && at->second.record == record) continue;
      problem_ = "offset " + std::to_string(offset.value()) + " holds " + record.key + "=" +
                 record.value.value_or("(none)") + ", which was not written there";
    }
  }

  static rt::Task<> read(CompactionWorld& self, rt::Loop& loop, rt::StopToken token) {
    while (!token.stop_requested() && self.problem_.empty()) {
      const ReadRequest request{
          .from = self.somewhere(), .upto = self.log_->high_watermark(), .bytes_max = 3'000};
      const auto part = co_await self.log_->read(request);
      // The log start may have moved, or the end.
      if (part) {
        self.hold_against_history(keyed_records(part->batches));
      } else if (part.error().code != ErrorCode::kOffsetOutOfRange) {
        self.problem_ = "a read failed: " + part.error().message;
      }
      const auto found = co_await self.log_->offset_for_max_timestamp();
      if (!found) self.problem_ = "a lookup failed: " + found.error().message;
      co_await rt::sleep_for(loop, std::chrono::microseconds(self.rng_.below(10'000)), token);
    }
  }

  std::map<Offset, KeyedRecord> read_log() {
    std::map<Offset, KeyedRecord> records;
    Offset from = log_->log_start_offset();
    while (from < log_->end_offset()) {
      const auto part =
          world_.run(0, log_->read({.from = from, .upto = log_->end_offset(), .bytes_max = 4'096}));
      if (!part || part->next_offset <= from) {
        problem_ = "the log cannot be read at offset " + std::to_string(from.value()) +
                   (part ? "" : ": " + part.error().message);
        break;
      }
      records.merge(keyed_records(part->batches));
      from = part->next_offset;
    }
    records.erase(records.begin(), records.lower_bound(log_->log_start_offset()));
    return records;
  }

  void check() {
    // Cleaners work while the log is read: what looks wrong must do so twice.
    for (int attempt = 0; attempt < 2; ++attempt) {
      const std::map<Offset, KeyedRecord> records = read_log();
      if (!problem_.empty()) return;
      hold_against_history(records);
      if (!problem_.empty()) return;
      problem_ = missing_in(records);
      if (problem_.empty()) return;
      if (attempt == 0) problem_.clear();
    }
  }

  // Of each key the newest record is there, or it was a tombstone whose time has come.
  std::string missing_in(const std::map<Offset, KeyedRecord>& records) {
    std::map<std::string, Offset> newest;
    for (const auto& [offset, written] : history_) newest[written.record.key] = offset;
    for (const auto& [key, offset] : newest) {
      if (offset < log_->log_start_offset() || records.contains(offset)) continue;
      const Written& written = history_.at(offset);
      const std::string what = key + " at offset " + std::to_string(offset.value());
      const std::int64_t age_ms = now() - written.time;
      if (written.record.value.has_value()) return "the newest value of " + what + " is gone";
      if (age_ms < options_.delete_retention.count()) {
        return "the tombstone of " + what + " went within " + std::to_string(age_ms) + " ms";
      }
      const auto older =
          std::ranges::find_if(records, [&](const auto& one) { return one.second.key == key; });
      if (older != records.end()) {
        return "a value came back that the tombstone of " + what + " had deleted";
      }
    }
    return {};
  }

  // A producer that was not answered sends its last batch again.
  void check_duplicate() {
    if (!last_batch_.has_value() || last_batch_->base < log_->log_start_offset()) {
      forget_from(log_->end_offset());
      return;
    }
    const auto info = append(*last_batch_);
    if (!info || !info->duplicate || info->base_offset != last_batch_->base) {
      problem_ = "the last batch, at offset " + std::to_string(last_batch_->base.value()) +
                 ", was not recognised" + (info ? "" : ": " + info.error().message);
    }
  }

  base::Rng rng_;
  World world_;
  LogOptions options_;
  Log* log_ = nullptr;
  std::string problem_;
  std::int32_t epoch_ = 0;
  std::uint64_t written_ = 0;
  std::map<Offset, Written> history_;  // as the log would be without compaction
  std::optional<Batch> last_batch_;
  Offset acknowledged_{0};
  base::ProducerId producer_{50};
  base::Sequence next_sequence_{0};
};

}  // namespace moldau::storage::testing
