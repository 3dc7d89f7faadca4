// Stages the directory of a fork.
#include "storage/fork.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/number_text.h"
#include "base/result.h"
#include "logstate/producer_snapshot.h"
#include "record/control.h"
#include "record/filter.h"
#include "rt/call.h"
#include "rt/random.h"
#include "rt/work.h"
#include "storage/internal/cleaner/batch_chunks.h"
#include "storage/internal/log/deferred_writes.h"
#include "storage/internal/log/forked_log.h"
#include "storage/internal/log/log_change.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/note_files.h"
#include "storage/internal/log/past_producers.h"
#include "storage/internal/log/tier_state.h"
#include "storage/internal/log/txn_index.h"
#include "storage/internal/own_file.h"
#include "storage/internal/store_state.h"
#include "storage/log.h"

namespace moldau::storage {

namespace {

// Kafka leaves "-stray" directories alone, and deletes "-delete" ones at its start, as we do.
constexpr std::string_view kStagedSuffix = "-fork-stray";
constexpr std::string_view kUnfinishedForkSuffix = "-fork-delete";
constexpr std::size_t kForkChunkBytes = std::size_t{1} << 20;
// An active segment of this size is closed, so that it can be shared, when the fork takes all of
// it.
constexpr std::uint64_t kRolledForForkBytes = std::uint64_t{16} << 20;

class ForkStaging {
 public:
  ForkStaging(Log* source, internal::LogState* log, ForkSpec terms, ForkProgress* progress,
              rt::StopToken token)
      : source_(source),
        log_(log),
        terms_(std::move(terms)),
        progress_(progress),
        token_(token),
        truncations_(log->truncations),
        partition_{.topic = terms_.name, .partition = log->partition.partition},
        path_(parent() + "/" +
              suffixed_directory_name(partition_, rt::random_uuid(*log->store->loop),
                                      kUnfinishedForkSuffix)) {}

  rt::Task<Result<StagedFork>> run();
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  [[nodiscard]] const std::string& parent() const { return log_->committer->directory().path(); }
  [[nodiscard]] rt::Disk& disk() const { return disk_of(*log_); }
  [[nodiscard]] std::string path_of(base::Offset offset, std::string_view suffix) const {
    return path_ + "/" + internal::file_name(offset, suffix);
  }
  [[nodiscard]] Result<void> check() const;
  [[nodiscard]] bool can_share(const internal::SegmentRef& segment) const;
  rt::Task<Result<void>> close_active();
  rt::Task<Result<void>> settle_source(base::Offset upto);
  rt::Task<Result<void>> add_segments();
  // False when the file system has no hard links.
  rt::Task<Result<bool>> share(internal::SegmentRef segment);
  rt::Task<Result<void>> copy(internal::SegmentRef segment);
  // Yields whether the fork has more batches than these.
  rt::Task<Result<bool>> copy_chunk(base::SharedBytes chunk, internal::Segment* into);
  rt::Task<Result<void>> write(base::SharedBytes bytes, internal::Segment* into);
  rt::Task<Result<std::vector<logstate::ProducerEntry>>> open_transactions();
  rt::Task<Result<StagedFork>> add_end();
  rt::Task<Result<void>> add_file(std::string path, base::SharedBytes content);
  rt::Task<Result<void>> finish(std::string staged);

  Log* source_;
  internal::LogState* log_;
  ForkSpec terms_;
  ForkProgress* progress_;
  rt::StopToken token_;
  std::uint64_t truncations_;
  base::TopicPartition partition_;
  std::string path_;
  rt::FileRef copy_;  // of the segment that is being copied
};

Result<void> ForkStaging::check() const {
  const internal::LogState& log = *log_;
  const std::string name = log.partition.to_string();
  if (log.failed()) return std::unexpected(*log.failure);
  if (token_.stop_requested() || !log.is_open() || log.move != nullptr ||
      log.truncations != truncations_) {
    return error(ErrorCode::kKafkaStorageError,
                 "the log of " + name + " is being moved, truncated or closed; try again");
  }
  if (internal::has_remote_part(log) && terms_.start < log.log_start) {
    return error(ErrorCode::kInvalidRequest,
                 "this replica of " + name + " has its older records only in tiered storage");
  }
  const bool same_history =
      terms_.end <= log.log_start ||
      log.epochs.epoch_for_offset(terms_.end - 1).value_or(base::kNoLeaderEpoch) ==
          terms_.last_epoch;
  if (terms_.end > log.high_watermark || !same_history || !log.holes.losses().empty()) {
    return error(ErrorCode::kOffsetOutOfRange, "this replica of " + name +
                                                   " does not have all records below offset " +
                                                   std::to_string(terms_.end.value()));
  }
  if (!log.holes.wanted().empty() && std::ranges::min(log.holes.wanted()) < terms_.end) {
    return error(
        ErrorCode::kOffsetOutOfRange,
        "this replica of " + name +
            " has lost records that another one may have; try again when all replicas run");
  }
  if (!terms_.forced && terms_.end < source_->compacted_upto()) {
    return error(ErrorCode::kInvalidRequest, "compaction of " + name + " has passed that time");
  }
  return {};
}

bool ForkStaging::can_share(const internal::SegmentRef& segment) const {
  return log_->is_finished(segment) && log_->segment_after(segment)->base_offset <= terms_.end;
}

rt::Task<Result<void>> ForkStaging::close_active() {
  internal::LogState& log = *log_;
  if (log.segments.empty() || log.end != terms_.end || log.active().size < kRolledForForkBytes) {
    co_return Result<void>();
  }
  CO_TRY(source_->roll());
  while (!log.rolled.empty() && log.rolled.front().next_base <= terms_.end) {
    CO_TRY(check());
    internal::start_maintenance(log);
    co_await log.changed.wait(token_);
  }
  co_return Result<void>();
}

// What is shared has to be on the disk, and no replay of the journal may write to it.
rt::Task<Result<void>> ForkStaging::settle_source(base::Offset upto) {
  internal::LogState& log = *log_;
  co_await log.gate.enter();
  const auto synced = co_await internal::sync_log(log);
  log.gate.leave();
  if (!synced) log.fail_write(synced.error());
  CO_TRY(synced);
  internal::StoreState& store = *log.store;
  CO_TRY(co_await rt::call(
      *store.loop, store.checkpoints->loop(),
      store.checkpoints->write_recovery_point(log.committer->directory(), log.partition, upto)));
  CO_TRY(check());
  co_return co_await internal::note_durable(log, upto);
}

rt::Task<Result<StagedFork>> ForkStaging::run() {
  internal::LogState& log = *log_;
  CO_TRY(check());
  CO_TRY(co_await source_->wait_durable(terms_.end, token_));
  CO_TRY(check());
  CO_TRY(co_await internal::write_deferred(&log));
  CO_TRY(check());
  CO_TRY(co_await close_active());
  while (!internal::may_replace(log) && check()) co_await log.changed.wait(token_);
  CO_TRY(check());
  const internal::Replacing keeps_segments(log);
  terms_.start = std::min(std::max(terms_.start, log.log_start), terms_.end);
  const auto made = co_await disk().make_directories(path_);
  if (!made) co_return io_error("create", path_, made.error());
  CO_TRY(co_await add_segments());
  StagedFork staged = CO_TRY(co_await add_end());
  staged.path = parent() + "/" + staged_fork_name(partition_, terms_.id);
  CO_TRY(co_await finish(staged.path));
  progress_->total_bytes = progress_->shared_bytes + progress_->copied_bytes;
  log.store->loop->mark("fork staged");
  co_return std::move(staged);
}

rt::Task<Result<void>> ForkStaging::add_segments() {
  CO_TRY(check());
  ASSERT(!log_->has_deferred() || log_->written_end >= terms_.end);
  std::vector<internal::SegmentRef> segments;
  base::Offset shared_upto{0};
  for (const internal::SegmentRef& segment : log_->segments) {
    const internal::Segment* next = log_->segment_after(segment);
    const base::Offset upto = next == nullptr ? log_->end : next->base_offset;
    if (segment->base_offset >= terms_.end || std::min(upto, terms_.end) <= terms_.start) continue;
    if (can_share(segment)) shared_upto = upto;  // Segments are finished in their order.
    segments.push_back(segment);
    progress_->total_bytes += segment->size;
  }
  if (shared_upto > base::Offset(0)) CO_TRY(co_await settle_source(shared_upto));
  for (const internal::SegmentRef& segment : segments) {
    CO_TRY(check());
    if (segment->base_offset >= shared_upto || !CO_TRY(co_await share(segment))) {
      CO_TRY(co_await copy(segment));
    }
    if (!segment->has_txn_index && segment->unsaved_aborts.empty()) continue;
    auto aborts = CO_TRY(co_await internal::aborts_of(log_, segment));
    std::erase_if(aborts, [this](const auto& txn) { return txn.last_offset >= terms_.end; });
    if (aborts.empty()) continue;
    CO_TRY(co_await add_file(path_of(segment->base_offset, internal::kTxnIndexSuffix),
                             internal::encode_txn_index(aborts)));
  }
  co_return Result<void>();
}

rt::Task<Result<bool>> ForkStaging::share(internal::SegmentRef segment) {
  segment->shared = true;
  for (const std::string_view suffix : internal::kSharedSuffixes) {
    const std::string from = log_->file_path(segment->base_offset, suffix);
    const auto linked = co_await disk().link(from, path_of(segment->base_offset, suffix));
    if (linked) continue;
    if (suffix == internal::kLogSuffix) co_return false;
    // A missing index is rebuilt.
    if (linked.error().code != rt::IoErrorCode::kNotFound) {
      co_return io_error("link", from, linked.error());
    }
  }
  progress_->shared_bytes += segment->size;
  co_return true;
}

rt::Task<Result<void>> ForkStaging::copy(internal::SegmentRef segment) {
  const base::Offset base = segment->base_offset;
  const rt::FileRef from = CO_TRY(co_await internal::open_segment(*log_, segment));
  const std::string path = path_of(base, internal::kLogSuffix);
  const auto file = co_await disk().open(path, rt::OpenMode::kCreateNew);
  if (!file) co_return io_error("create", path, file.error());
  copy_ = *file;
  internal::Segment made(base);
  internal::BatchChunks chunks(*log_->store->loop, from, 0, segment->written, kForkChunkBytes);
  for (bool more = true; more;) {
    CO_TRY(check());
    base::SharedBytes chunk = CO_TRY(co_await chunks.next());
    if (chunk.empty()) break;
    more = CO_TRY(co_await copy_chunk(std::move(chunk), &made));
  }
  const auto synced = co_await disk().sync(*file);
  if (!synced) co_return internal::sync_error(*log_, path, synced.error());
  copy_.reset();
  made.index.finish();
  CO_TRY(co_await add_file(path_of(base, internal::kOffsetIndexSuffix),
                           internal::encode_offset_entries(made.index.offsets())));
  co_return co_await add_file(path_of(base, internal::kTimeIndexSuffix),
                              internal::encode_time_entries(made.index.times()));
}

rt::Task<Result<bool>> ForkStaging::copy_chunk(base::SharedBytes chunk, internal::Segment* into) {
  record::BatchIterator batches(chunk);
  for (;;) {
    const std::size_t whole = batches.position();
    const auto next = batches.next();
    if (!next) co_return error(next.error());
    const std::optional<record::BatchView>& batch = *next;
    if (batch && batch->header().next_offset() <= terms_.end) continue;
    CO_TRY(co_await write(chunk.slice(0, whole), into));
    if (!batch) co_return true;
    // The old formats do not tell where a batch begins.
    if (batch->header().base_offset >= terms_.end && batch->magic() == record::kMagic2) {
      co_return false;
    }
    const base::Timestamp horizon =
        terms_.abort_time +
        std::min(log_->options->delete_retention.count(), INT64_MAX - terms_.abort_time.value());
    auto part =
        co_await rt::run_work(*log_->store->loop, [view = *batch, end = terms_.end, horizon] {
          return record::cut_batch(view, end, horizon);
        });
    if (!part) co_return error(part.error());
    CO_TRY(co_await write(std::move(*part), into));
    co_return false;
  }
}

rt::Task<Result<void>> ForkStaging::write(base::SharedBytes bytes, internal::Segment* into) {
  if (bytes.empty()) co_return Result<void>();
  internal::SpaceBudget& space = log_->committer->space();
  if (!space.take(bytes.size(), internal::SpaceUse::kOptional)) co_return space.refusal(parent());
  const std::uint64_t position = into->size;
  const auto written = co_await disk().write_at(copy_, position, bytes.span());
  space.settle(bytes.size());
  if (!written) co_return io_error("write", copy_->path(), written.error());
  record::BatchIterator batches(bytes);
  while (const std::optional<record::BatchView> batch = batches.next().value_or(std::nullopt)) {
    into->index.add({.last_offset = batch->header().last_offset(),
                     .max_timestamp = batch->header().max_timestamp,
                     .position = into->size,
                     .size = batch->size()},
                    static_cast<std::uint64_t>(log_->options->index_interval_bytes));
    into->size += batch->size();
  }
  progress_->copied_bytes += bytes.size();
  // It goes to the disk while the next chunk is read, so that the sync at the end is short.
  co_await disk().forget(copy_, position, bytes.size());
  co_return Result<void>();
}

// At the fork's end, in the order of their ids.
rt::Task<Result<std::vector<logstate::ProducerEntry>>> ForkStaging::open_transactions() {
  std::vector<logstate::ProducerEntry> open;
  if (terms_.start == terms_.end) co_return open;
  logstate::ProducerState state = co_await internal::newest_producers(log_, {}, terms_.end);
  CO_TRY(co_await internal::replay_producers(log_, &state, terms_.end));
  for (const auto& [id, producer] : state.producers()) {
    if (producer.current_txn_first_offset) open.push_back(producer);
  }
  co_return open;
}

// The active segment with the markers, and what a loader needs to begin there.
rt::Task<Result<StagedFork>> ForkStaging::add_end() {
  const std::vector<logstate::ProducerEntry> open = CO_TRY(co_await open_transactions());
  // One that was committed later may have replaced older records, and is aborted here.
  const base::Offset compacted_upto =
      std::min(source_->compacted_upto(), source_->last_stable_offset());
  const auto is_passed = [compacted_upto](const logstate::ProducerEntry& producer) {
    return producer.current_txn_first_offset < compacted_upto;
  };
  if (!terms_.forced && std::ranges::any_of(open, is_passed)) {
    co_return error(ErrorCode::kInvalidRequest,
                    "compaction of " + log_->partition.to_string() +
                        " has passed a transaction that was open at that time");
  }
  base::ByteChain markers;
  base::Offset next = terms_.end;
  for (const logstate::ProducerEntry& producer : open) {
    record::StoredBatch marker =
        record::end_txn_batch({.committed = false,
                               .coordinator_epoch = std::max(producer.coordinator_epoch, 0),
                               .producer_id = producer.producer_id,
                               .producer_epoch = producer.epoch,
                               .timestamp = terms_.abort_time});
    marker.assign(next, terms_.last_epoch);
    marker.append_to(markers);
    next = next + 1;
  }
  const base::SharedBytes active = markers.flatten();
  CO_TRY(co_await add_file(path_of(terms_.end, internal::kLogSuffix), active));
  logstate::ProducerState producers;
  producers.load(open, terms_.end);
  CO_TRY(co_await add_file(path_of(terms_.end, internal::kProducerSnapshotSuffix),
                           logstate::encode_producer_snapshot(producers)));
  logstate::LeaderEpochCache epochs = log_->epochs;
  epochs.truncate_from_end(terms_.end);
  internal::ForkNote note{.start = terms_.start, .end = terms_.end};
  if (!log_->dense()) note.cleaned_upto = std::min(log_->cleaned_upto, terms_.end);
  const internal::NoteFiles notes(disk(), path_);
  if (const base::Offset compacted = std::min(source_->compacted_upto(), terms_.end);
      compacted > log_->cleaned_upto) {
    CO_TRY(co_await add_file(notes.path_of({internal::NoteKind::kCompacting, compacted}), {}));
  }
  if (const base::Offset purged = std::min(log_->compaction.purge().upto(), terms_.end);
      purged > base::Offset(0)) {
    CO_TRY(co_await add_file(notes.path_of({internal::NoteKind::kPurged, purged}), {}));
  }
  const std::pair<std::string_view, std::string> texts[] = {
      {internal::kLeaderEpochName, logstate::encode_leader_epochs(epochs.entries())},
      {internal::kPartitionMetadataName, internal::partition_metadata_text(terms_.id)},
      {internal::kForkNoteName, internal::fork_note_text(note)}};
  for (const auto& [name, text] : texts) {
    CO_TRY(co_await add_file(path_ + "/" + std::string(name), base::SharedBytes::copy_of(text)));
  }
  co_return StagedFork{.path = {},
                       .aborted = static_cast<std::int32_t>(open.size()),
                       .aborted_digest = base::crc32c(active.span())};
}

rt::Task<Result<void>> ForkStaging::add_file(std::string path, base::SharedBytes content) {
  const auto file = co_await disk().open(path, rt::OpenMode::kCreateNew);
  if (!file) co_return io_error("create", path, file.error());
  if (!content.empty()) {
    const auto written = co_await disk().write_at(*file, 0, content.span());
    if (!written) co_return io_error("write", path, written.error());
  }
  const auto synced = co_await disk().sync(*file);
  if (!synced) co_return internal::sync_error(*log_, path, synced.error());
  co_return Result<void>();
}

rt::Task<Result<void>> ForkStaging::finish(std::string staged) {
  auto synced = co_await disk().sync_directory(path_);
  if (!synced) co_return internal::sync_error(*log_, path_, synced.error());
  CO_TRY(check());
  // One from before a restart.
  CO_TRY(co_await remove_staged_fork(log_->store->loop, staged));
  const auto renamed = co_await disk().rename(path_, staged);
  if (!renamed) co_return io_error("rename", path_, renamed.error());
  synced = co_await log_->committer->names().run();
  if (!synced) co_return internal::sync_error(*log_, parent(), synced.error());
  co_return Result<void>();
}

}  // namespace

rt::Task<Result<StagedFork>> stage_fork(Log* source, ForkSpec terms, ForkProgress* progress,
                                        rt::StopToken token) {
  CO_TRY(co_await source->prepare());
  internal::LogState& log = *source->state_;
  const internal::UseOfLog use(log);
  ForkStaging staging(source, &log, std::move(terms), progress, token);
  auto staged = co_await staging.run();
  if (!staged) std::ignore = co_await disk_of(log).remove_tree(staging.path());
  co_return staged;
}

rt::Task<Result<bool>> remove_staged_fork(rt::Loop* loop, std::string path) {
  rt::Disk& disk = loop->disk();
  const std::string parent = rt::parent_of(path);
  const std::string doomed = parent + "/" +
                             suffixed_directory_name({.topic = base::TopicName("fork"),
                                                      .partition = base::PartitionIndex(0)},
                                                     rt::random_uuid(*loop), kUnfinishedForkSuffix);
  const auto renamed = co_await disk.rename(path, doomed);
  if (!renamed && renamed.error().code == rt::IoErrorCode::kNotFound) co_return false;
  if (!renamed) co_return io_error("remove", path, renamed.error());
  const auto synced = co_await disk.sync_directory(parent);
  if (!synced) co_return io_error("sync", parent, synced.error());
  internal::tell_if_left(*loop, doomed, co_await disk.remove_tree(doomed));
  co_return true;
}

rt::Task<Result<bool>> is_log_of(rt::Loop* loop, std::string path, base::TopicId id) {
  co_return CO_TRY(co_await internal::read_topic_id(loop->disk(), std::move(path))) == id;
}

std::string staged_fork_name(const base::TopicPartition& partition, const base::TopicId& id) {
  return suffixed_directory_name(partition, id.uuid, kStagedSuffix);
}

std::optional<base::TopicIdPartition> parse_staged_fork_name(std::string_view name) {
  constexpr std::size_t kHalfDigits = 16;
  const auto parsed = parse_directory_name(name);
  if (!parsed || !name.ends_with(kStagedSuffix)) return std::nullopt;
  name.remove_suffix(kStagedSuffix.size());
  name.remove_prefix(name.rfind('.') + 1);
  if (name.size() != 2 * kHalfDigits) return std::nullopt;
  base::Uuid id;
  for (std::uint64_t* half : {&id.msb, &id.lsb}) {
    const auto bits = base::parse_integer<std::uint64_t, 16>(name.substr(0, kHalfDigits));
    if (!bits) return std::nullopt;
    *half = *bits;
    name.remove_prefix(kHalfDigits);
  }
  return base::TopicIdPartition{.topic_id = base::TopicId(id),
                                .partition = parsed->partition.partition};
}

}  // namespace moldau::storage
