// The life of a coordinator: one task for each term, which loads, leads and resigns.
#include "coordinator/coordinator_runtime.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"
#include "base/result.h"
#include "record/builder.h"
#include "record/control.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

// Each holds a buffer of CoordinatorKind::load_bytes.
constexpr std::size_t kLoadsMax = 4;
// Lines in half a minute about what coordinators do: ten thousand may come at once.
constexpr std::uint32_t kNotesMax = 50;
// What a record takes in a batch beside its key and value, at most.
constexpr std::size_t kRecordOverheadMax = 40;

std::size_t size_of(const coord::Append& append) {
  std::size_t size = 0;
  for (const coord::RecordBytes& record : append.records) {
    size += kRecordOverheadMax + record.key.size() + (record.value ? record.value->size() : 0);
  }
  return size;
}

record::Result<void> add(const coord::Append& append, base::Timestamp now,
                         record::BatchBuilder& builder) {
  for (const coord::RecordBytes& record : append.records) {
    record::NewRecord added{.timestamp = now, .key = record.key.span(), .value = {}, .headers = {}};
    if (record.value) added.value = record.value->span();
    TRY(builder.add(added));
  }
  return {};
}

bool shares_a_batch(const coord::Append& append) { return !append.producer && !append.marker; }

}  // namespace

CoordinatorKind::CoordinatorKind(rt::Loop& loop, std::string_view state_name,
                                 record::Compression codec, std::size_t read_bytes)
    : name(state_name),
      compression(codec),
      load_bytes(read_bytes),
      loads(loop, kLoadsMax),
      notes(loop, state_name, kNotesMax) {}

CoordinatorRuntime::CoordinatorRuntime(CoordinatorKind& kind, ReplicaManager& replicas,
                                       Partition& partition)
    : kind_(&kind), replicas_(&replicas), partition_(&partition), scope_(replicas.loop()) {
  partition.add_observer(*this);
}

CoordinatorRuntime::~CoordinatorRuntime() { partition_->remove_observer(*this); }

rt::Task<> CoordinatorRuntime::stop() { co_await scope_.stop_and_join(); }

rt::Loop& CoordinatorRuntime::loop() const { return replicas_->loop(); }

bool CoordinatorRuntime::leads() const {
  return !scope_.stop_requested() && !lost_lead_ && partition_->is_leader() &&
         partition_->check_read(base::kNoLeaderEpoch) == wire::ErrorCode::kNone;
}

wire::ErrorCode CoordinatorRuntime::refusal_error() const {
  if (loading_ || partition_->opening()) return wire::ErrorCode::kCoordinatorLoadInProgress;
  return active_ ? wire::ErrorCode::kNone : wire::ErrorCode::kNotCoordinator;
}

coord::Moment CoordinatorRuntime::moment() const {
  const rt::ClusterTime known = loop().cluster_time();
  const rt::TimeBounds time = known.at(loop().read_clocks());
  return {.now = loop().now(),
          .wall = time.stamp,
          .doubt = base::Milliseconds64(time.stamp - time.earliest),
          .confirmed = known.low == known.high && !time.leapt};
}

void CoordinatorRuntime::partition_changed() {
  lost_lead_ = running_ && !leads();
  pause_.notify_all();
  if (running_ || !leads()) return;
  running_ = true;
  loading_ = true;
  scope_.spawn(run());
}

void CoordinatorRuntime::records_lost() {
  if (loading_) lost_lead_ = running_;  // They may have been read.
  lost_from_ = partition_->replica()->log_end();
  pause_.notify_all();
}

void CoordinatorRuntime::image_published(const ImagePtr& image) {
  if (active_) image_changed(image);
}

void CoordinatorRuntime::submit(std::optional<coord::Append> append) {
  if (append) unwritten_.push_back(std::move(*append));
  if (!pause_.has_waiters() || !active_) return;
  if (!unwritten_.empty() || wake_at() < pause_until_) pause_.notify_all();
}

// A task of each term; the partition stays as long as it runs.
rt::Task<> CoordinatorRuntime::run() {
  const Partition::Use use(*partition_);
  do {
    lost_lead_ = false;
    co_await load();
    co_await lead();
    end_term();
  } while (std::exchange(lost_lead_, false) && leads());
  loading_ = false;
  running_ = false;
}

// Not active afterwards when the log cannot be read, and so until the partition is elected again:
// with a record missing, clients would go back to older offsets or epochs.
rt::Task<> CoordinatorRuntime::load() {
  ASSERT(running_);
  ASSERT(!active_);
  ASSERT(in_flight_.empty());
  loading_ = true;
  begin_load();
  const bool may_load = co_await kind_->loads.acquire(1, scope_.token());
  if (!may_load) {
    abandon_load();
    co_return;
  }
  const auto loaded = co_await load_coordinator(replicas_, partition_, this, kind_->load_bytes);
  kind_->loads.release(1);
  if (loaded) co_await wait_until_committed(*loaded);
  loading_ = false;
  if (leads() && !loaded) {
    LOG_ERROR(loop().log(), kind_->name,
              "the {state} of {topic}-{partition} have no coordinator: {error}; once the log is "
              "well, restart the node",
              kind_->name, partition_->topic(), partition_->id().partition, loaded.error());
    load_error_ = loaded.error();
  }
  if (!leads() || !loaded) {
    abandon_load();
    co_return;
  }
  ASSERT(partition_->replica()->high_watermark() >= *loaded);
  in_flight_.push_back({.batch = coord::kLoadedBatch, .end = *loaded});
  active_ = true;
  activate();
  image_changed(replicas_->image());
}

// A new leader's high watermark lags. The records above it may have been acknowledged, or may yet
// be truncated, so no response can rest on either state. The sessions of members start afterwards.
rt::Task<> CoordinatorRuntime::wait_until_committed(base::Offset end) {
  ASSERT(loading_);
  while (leads() && partition_->replica()->high_watermark() < end) {
    awaits_commit_ = true;
    co_await pause_.wait(scope_.token());
    awaits_commit_ = false;
  }
}

bool CoordinatorRuntime::waits_for_followers() const {
  return loading_ && awaits_commit_ && leads() && !partition_->replica()->is_sole();
}

rt::Task<> CoordinatorRuntime::lead() {
  while (leads()) {
    if (active_) {
      co_await write();
      if (!leads()) co_return;
      settle();
      if (!leads()) co_return;
      if (wake_at() <= loop().now()) tick();
      if (const auto to = std::exchange(prune_to_, std::nullopt)) {
        co_await prune(*to);
        continue;
      }
    }
    pause_until_ = active_ ? wake_at() : base::kNever;
    // What was decided just now is written on the next turn, with what comes until then.
    if (!unwritten_.empty()) pause_until_ = loop().now();
    co_await pause_.wait(pause_until_, scope_.token());
  }
}

// In the task of the term, so that the log's start never moves under the next load.
rt::Task<> CoordinatorRuntime::prune(base::Offset to) {
  if (to <= partition_->log()->log_start_offset()) co_return;
  const auto pruned =
      co_await partition_->log()->delete_records_to(to, storage::Remover::kOwnTopic);
  if (pruned || !leads()) co_return;
  kind_->notes.write(base::LogLevel::kWarn, "{}-{} keeps records that are not needed: {}",
                     {partition_->topic(), partition_->id().partition, pruned.error().message});
}

void CoordinatorRuntime::end_term() {
  ASSERT(running_);
  if (std::exchange(active_, false)) resign();
  unwritten_.clear();
  in_flight_.clear();
  lost_from_.reset();
  load_error_.clear();
}

rt::Task<> CoordinatorRuntime::write() {
  storage::LogStore& store = replicas_->log_store();
  while (!unwritten_.empty()) {
    while (!store.has_room()) {
      co_await store.room(scope_.token());
      if (!leads()) co_return;
    }
    undo_lost();
    if (!leads()) co_return;
    if (!unwritten_.empty()) write_batch();
  }
}

void CoordinatorRuntime::write_batch() {
  ASSERT(in_charge());
  ASSERT(!loading_);
  ASSERT(!unwritten_.empty());
  std::size_t count = 1;
  const std::optional<coord::TxnMarker>& marker = unwritten_.front().marker;
  const Written end = marker ? write_marker_batch(*marker) : write_record_batch(count);
  if (!end) return refuse_unwritten(end.error());
  ASSERT(count <= unwritten_.size());
  in_flight_.push_back({.batch = unwritten_[count - 1].batch, .end = *end});
  appended(in_flight_.back().batch, *end);
  unwritten_.erase(unwritten_.begin(), unwritten_.begin() + static_cast<std::ptrdiff_t>(count));
}

CoordinatorRuntime::Written CoordinatorRuntime::write_marker_batch(const coord::TxnMarker& marker) {
  return partition_->append_own(
      record::end_txn_batch({.committed = marker.commit,
                             .coordinator_epoch = marker.coordinator_epoch,
                             .producer_id = marker.producer_id,
                             .producer_epoch = marker.producer_epoch,
                             .timestamp = loop().wall_now()}),
      {.transaction_version = marker.transaction_version});
}

// As many of the coordinator's appends as fit into one batch of the log.
CoordinatorRuntime::Written CoordinatorRuntime::write_record_batch(std::size_t& count) {
  const auto size_max = static_cast<std::size_t>(partition_->config().message_bytes_max);
  const base::Timestamp now = loop().wall_now();
  const coord::Append& first = unwritten_.front();
  const coord::TxnProducer producer = first.producer.value_or(coord::TxnProducer{});
  // Nobody checks the sequence; Kafka's coordinators write 0, also without a producer id.
  record::BatchBuilder builder({.compression = kind_->compression,
                                .producer_id = producer.id,
                                .producer_epoch = producer.epoch,
                                .base_sequence = base::Sequence(0),
                                .transactional = first.producer.has_value(),
                                .size_max = size_max});
  record::Result<void> added = add(first, now, builder);
  while (added && shares_a_batch(first) && count < unwritten_.size() &&
         shares_a_batch(unwritten_[count]) &&
         builder.size() + size_of(unwritten_[count]) <= size_max) {
    added = add(unwritten_[count], now, builder);
    ++count;
  }
  if (!added) return std::unexpected(wire::ErrorCode::kMessageTooLarge);
  auto batch = builder.finish(replicas_->codec_contexts());
  if (!batch) return std::unexpected(wire::ErrorCode::kMessageTooLarge);
  return partition_->append_own(std::move(*batch), {.guard = producer.guard});
}

// What comes after the first rests on it.
void CoordinatorRuntime::refuse_unwritten(wire::ErrorCode error) {
  if (error == wire::ErrorCode::kMessageTooLarge) {
    kind_->notes.write(
        base::LogLevel::kWarn, "a change of {} bytes is refused: max.message.bytes of {} is {}",
        {size_of(unwritten_.front()), partition_->topic(), partition_->config().message_bytes_max});
  }
  const std::uint64_t refused = unwritten_.front().batch;
  // One producer's error, which may be fatal, is not for the others: they try again.
  if (!shares_a_batch(unwritten_.front()) && unwritten_.size() > 1) {
    const std::uint64_t next = unwritten_[1].batch;
    append_refused(next, wire::ErrorCode::kNotEnoughReplicas);
  }
  unwritten_.clear();
  append_refused(refused, error);
}

// The coordinator takes back what it decided on them, as if the log had refused them.
void CoordinatorRuntime::undo_lost() {
  if (!lost_from_) return;
  const base::Offset from = *lost_from_;
  lost_from_.reset();
  const auto lost = std::ranges::upper_bound(in_flight_, from, {}, &InFlight::end);
  if (lost == in_flight_.end()) return;
  if (lost->batch == coord::kLoadedBatch) {
    lost_lead_ = true;  // Loaded anew.
    return;
  }
  const std::uint64_t before =
      lost == in_flight_.begin() ? coord::kLoadedBatch : std::prev(lost)->batch;
  in_flight_.erase(lost, in_flight_.end());
  unwritten_.clear();
  append_refused(before + 1, wire::ErrorCode::kKafkaStorageError);
}

void CoordinatorRuntime::settle() {
  ASSERT(in_charge());
  undo_lost();
  const base::Offset committed_end = base::planted(base::PlantedBug::kGroupAnswerBeforeSync)
                                         ? partition_->log()->end_offset()
                                         : partition_->replica()->high_watermark();
  std::optional<std::uint64_t> batch;
  while (!in_flight_.empty() && in_flight_.front().end <= committed_end) {
    batch = in_flight_.front().batch;
    in_flight_.pop_front();
  }
  if (batch) committed(*batch);
}

}  // namespace moldau::broker
