#include "coordinator/group_driver.h"

#include <algorithm>

#include "base/planted.h"
#include "base/result.h"
#include "coordinator/group_host.h"
#include "coordinator/load_groups.h"
#include "record/builder.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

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

}  // namespace

GroupDriver::GroupDriver(GroupHost& host, ReplicaManager& replicas, Partition& partition)
    : host_(&host), replicas_(&replicas), partition_(&partition), scope_(replicas.loop()) {
  partition.set_observer(this);
}

GroupDriver::~GroupDriver() { partition_->set_observer(nullptr); }

rt::Task<> GroupDriver::stop() { co_await scope_.stop_and_join(); }

bool GroupDriver::leads() const {
  return !scope_.stop_requested() && !lost_lead_ && partition_->is_leader() &&
         partition_->check_read(base::kNoLeaderEpoch) == wire::ErrorCode::kNone;
}

wire::ErrorCode GroupDriver::refusal_error() const {
  if (loading_ || partition_->opening()) return wire::ErrorCode::kCoordinatorLoadInProgress;
  return core_ == nullptr ? wire::ErrorCode::kNotCoordinator : wire::ErrorCode::kNone;
}

coord::Moment GroupDriver::moment() const {
  return {.now = replicas_->loop().now(), .wall = replicas_->loop().wall_now()};
}

wire::ListGroupsResponse GroupDriver::list(const wire::ListGroupsRequest& request) const {
  const wire::ErrorCode error = refusal_error();
  return error == wire::ErrorCode::kNone ? core_->list_groups(request)
                                         : coord::refusal(request, 0, error);
}

wire::DescribeGroupsResponse GroupDriver::describe(const wire::DescribeGroupsRequest& request,
                                                   std::int16_t version) const {
  const wire::ErrorCode error = refusal_error();
  return error == wire::ErrorCode::kNone ? core_->describe_groups(request, version)
                                         : coord::refusal(request, version, error);
}

std::vector<coord::ListedOffset> GroupDriver::list_offsets(std::size_t count_max) const {
  if (core_ == nullptr) return {};
  return core_->list_offsets(count_max);
}

std::uint64_t GroupDriver::offset_count() const {
  return core_ == nullptr ? 0 : core_->offset_count();
}

std::optional<std::vector<coord::MovedOffsets>> GroupDriver::misplaced(
    std::int32_t partitions) const {
  if (core_ != nullptr) return core_->misplaced(partition_->id().partition, partitions);
  if (load_error_.empty() && partition_->failure().empty()) return std::nullopt;
  return std::vector<coord::MovedOffsets>();
}

rt::Task<bool> GroupDriver::move(coord::MovedOffsets moved, coord::MoveStep step) {
  if (refusal_error() != wire::ErrorCode::kNone) co_return false;
  Waiting waiting(scope_.loop());
  take(core_->move(reinterpret_cast<coord::Token>(&waiting), moved, step, moment()));
  co_await waiting.done.wait();
  const auto& response = std::get<wire::DeleteGroupsResponse>(*waiting.response);
  co_return response.results.front().error_code == wire::ErrorCode::kNone;
}

std::optional<coord::GroupMetrics> GroupDriver::metrics() const {
  if (core_ == nullptr) return std::nullopt;
  return core_->metrics();
}

void GroupDriver::topics_deleted(std::span<const coord::DeletedTopic> topics) {
  if (loading_) {
    deleted_while_loading_.insert(deleted_while_loading_.end(), topics.begin(), topics.end());
  }
  if (core_ == nullptr) return;
  core_->topics_deleted(topics);
  if (pause_ != nullptr) pause_->set();
}

void GroupDriver::partition_changed() {
  lost_lead_ = running_ && !leads();
  if (pause_ != nullptr) pause_->set();
  if (running_ || !leads()) return;
  running_ = true;
  loading_ = true;
  scope_.spawn(run());
}

void GroupDriver::records_lost() {
  if (loading_) lost_lead_ = running_;  // They may have been read.
  lost_from_ = partition_->replica()->log_end();
  if (pause_ != nullptr) pause_->set();
}

bool GroupDriver::groups_full() const { return host_->count().full(); }

std::size_t GroupDriver::bytes_left() const { return host_->count().bytes_left(); }

void GroupDriver::count_groups() {
  const std::size_t bytes = core_ == nullptr ? 0 : core_->memory_bytes();
  if (bytes != counted_bytes_)
    host_->count().change_bytes(std::exchange(counted_bytes_, bytes), bytes);
  const std::size_t now = core_ == nullptr ? 0 : core_->group_count();
  if (now != counted_) host_->count().change(std::exchange(counted_, now), now);
}

void GroupDriver::take(coord::Output output) {
  count_groups();
  if (output.group_refused) host_->tell_full();
  for (coord::Answer& answer : output.answers) {
    auto& waiting = *reinterpret_cast<Waiting*>(answer.token);
    waiting.response = std::move(answer.response);
    waiting.done.set();
  }
  for (const std::string& note : output.notes) {
    host_->notes_log().write(base::LogLevel::kInfo, "{}", {note});
  }
  if (output.append) unwritten_.push_back(std::move(*output.append));
  if (pause_ == nullptr) return;
  if (!unwritten_.empty() || core_->wake_at() < pause_until_) pause_->set();
}

// A task of each term; the partition stays as long as it runs.
rt::Task<> GroupDriver::run() {
  const Partition::Use use(*partition_);
  do {
    lost_lead_ = false;
    co_await load();
    co_await lead();
    resign();
  } while (std::exchange(lost_lead_, false) && leads());
  loading_ = false;
  running_ = false;
}

// Without a coordinator afterwards when the log cannot be read: then the groups have none until the
// partition is elected again, since with a record missing they would go back to older offsets.
rt::Task<> GroupDriver::load() {
  loading_ = true;
  auto core = std::make_unique<coord::GroupCoordinator>(host_->settings(),
                                                        base::Rng(replicas_->loop().rng().next()));
  const bool may_load = co_await host_->loads().acquire(1, scope_.token());
  if (!may_load) co_return;
  const auto loaded = co_await load_groups(*replicas_, *partition_, *core, host_->load_bytes());
  host_->loads().release(1);
  loading_ = false;
  const auto deleted = std::exchange(deleted_while_loading_, {});
  if (!leads()) co_return;
  if (!loaded) {
    LOG_ERROR(replicas_->loop().log(), "groups",
              "the groups of {topic}-{partition} have no coordinator: {error}; once the log is "
              "well, restart the node",
              partition_->topic(), partition_->id().partition, loaded.error());
    load_error_ = loaded.error();
    co_return;
  }
  core_ = std::move(core);
  in_flight_.push_back({.batch = coord::kLoadedBatch, .end = *loaded});
  core_->activate(moment());
  count_groups();
  core_->topics_deleted(deleted);
}

rt::Task<> GroupDriver::lead() {
  while (leads()) {
    if (core_ != nullptr) {
      co_await write();
      if (!leads()) co_return;
      settle();
      if (core_->wake_at() <= replicas_->loop().now()) take(core_->step(coord::Tick{}, moment()));
    }
    pause_until_ = core_ == nullptr ? base::kNever : core_->wake_at();
    // What was decided just now is written on the next turn, with what comes until then.
    if (!unwritten_.empty()) pause_until_ = replicas_->loop().now();
    rt::TimedEvent pause(replicas_->loop(), pause_until_);
    pause_ = &pause;
    co_await pause.wait(scope_.token());
    pause_ = nullptr;
  }
}

void GroupDriver::resign() {
  unwritten_.clear();
  in_flight_.clear();
  lost_from_.reset();
  load_error_.clear();
  if (core_ == nullptr) return;
  take(core_->resign());
  unwritten_.clear();
  core_.reset();
  count_groups();
}

rt::Task<> GroupDriver::write() {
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

// As many of the coordinator's batches as fit into one of the log.
void GroupDriver::write_batch() {
  const auto size_max = static_cast<std::size_t>(partition_->config().message_bytes_max);
  const base::Timestamp now = replicas_->loop().wall_now();
  // Sequence 0 without a producer id means nothing; Kafka's coordinators write it all the same.
  record::BatchBuilder builder({.compression = host_->compression(),
                                .base_sequence = base::Sequence(0),
                                .size_max = size_max});
  record::Result<void> added = add(unwritten_.front(), now, builder);
  std::size_t count = 1;
  while (added && count < unwritten_.size() &&
         builder.size() + size_of(unwritten_[count]) <= size_max) {
    added = add(unwritten_[count], now, builder);
    ++count;
  }
  std::expected<base::Offset, wire::ErrorCode> end =
      std::unexpected(wire::ErrorCode::kMessageTooLarge);
  if (added) {
    auto batch = builder.finish(replicas_->codec_contexts());
    if (batch) end = partition_->append_own(std::move(*batch));
  }
  if (!end) {
    if (end.error() == wire::ErrorCode::kMessageTooLarge) {
      host_->notes_log().write(
          base::LogLevel::kWarn,
          "a commit or an assignment of {} bytes is refused: max.message.bytes "
          "of {} is {}",
          {size_of(unwritten_.front()), partition_->topic(), size_max});
    }
    // What comes after it rests on it.
    const std::uint64_t refused = unwritten_.front().batch;
    unwritten_.clear();
    return take(core_->append_refused(refused, end.error(), moment()));
  }
  in_flight_.push_back({.batch = unwritten_[count - 1].batch, .end = *end});
  unwritten_.erase(unwritten_.begin(), unwritten_.begin() + static_cast<std::ptrdiff_t>(count));
}

// The coordinator takes back what it decided on them, as if the log had refused them.
void GroupDriver::undo_lost() {
  if (!lost_from_) return;
  const base::Offset from = *std::exchange(lost_from_, std::nullopt);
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
  take(core_->append_refused(before + 1, wire::ErrorCode::kKafkaStorageError, moment()));
}

void GroupDriver::settle() {
  undo_lost();
  const base::Offset committed = base::planted(base::PlantedBug::kGroupAnswerBeforeSync)
                                     ? partition_->log()->end_offset()
                                     : partition_->replica()->high_watermark();
  std::optional<std::uint64_t> batch;
  while (!in_flight_.empty() && in_flight_.front().end <= committed) {
    batch = in_flight_.front().batch;
    in_flight_.pop_front();
  }
  if (batch) take(core_->committed(*batch, moment()));
}

}  // namespace moldau::broker
