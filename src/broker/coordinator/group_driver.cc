#include "coordinator/group_driver.h"

#include "coordinator/group_host.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {

GroupDriver::GroupDriver(GroupHost& host, ReplicaManager& replicas, Partition& partition)
    : CoordinatorRuntime(host.kind(), replicas, partition), host_(&host) {}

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

wire::ConsumerGroupDescribeResponse GroupDriver::describe(
    const wire::ConsumerGroupDescribeRequest& request, std::int16_t version) const {
  const wire::ErrorCode error = refusal_error();
  return error == wire::ErrorCode::kNone ? core_->describe_consumer_groups(request)
                                         : coord::refusal(request, version, error);
}

std::expected<const coord::GroupCoordinator*, wire::ErrorCode> GroupDriver::reader() const {
  const wire::ErrorCode error = refusal_error();
  if (error != wire::ErrorCode::kNone) return std::unexpected(error);
  return &current_core();
}

wire::StreamsGroupDescribeResponse GroupDriver::describe(
    const wire::StreamsGroupDescribeRequest& request, std::int16_t version) const {
  const wire::ErrorCode error = refusal_error();
  return error == wire::ErrorCode::kNone ? core_->describe_streams_groups(request)
                                         : coord::refusal(request, version, error);
}

rt::Task<wire::ErrorCode> GroupDriver::write_marker(coord::TxnMarker marker) {
  const coord::MarkerResponse response = co_await serve(GroupCaller{}, marker);
  switch (response.error_code) {
    // The sender knows the errors of partitions only; after this one it tries again.
    case wire::ErrorCode::kCoordinatorNotAvailable:
    case wire::ErrorCode::kCoordinatorLoadInProgress:
    case wire::ErrorCode::kNotCoordinator:
      co_return wire::ErrorCode::kNotLeaderOrFollower;
    default:
      co_return response.error_code;
  }
}

std::vector<coord::ListedOffset> GroupDriver::list_offsets(std::size_t count_max) const {
  if (core_ == nullptr) return {};
  return current_core().list_offsets(count_max);
}

std::vector<coord::GroupSize> GroupDriver::list_sizes(std::size_t count_max) const {
  if (core_ == nullptr) return {};
  return core_->list_sizes(count_max);
}

std::uint64_t GroupDriver::offset_count() const {
  return core_ == nullptr ? 0 : core_->offset_count();
}

std::optional<std::vector<coord::MovedOffsets>> GroupDriver::misplaced(
    std::int32_t partitions) const {
  if (core_ != nullptr) return core_->misplaced(partition().id().partition, partitions);
  // The node's start may wait for this result, and followers cannot fetch until it has started.
  if (waits_for_followers())
    return loading_core_->misplaced(partition().id().partition, partitions);
  if (load_error().empty() && partition().failure().empty()) return std::nullopt;
  return std::vector<coord::MovedOffsets>();
}

rt::Task<bool> GroupDriver::move(coord::MovedOffsets moved, coord::MoveStep step) {
  if (refusal_error() != wire::ErrorCode::kNone) co_return false;
  Waiting waiting(loop());
  take(current_core().move(reinterpret_cast<coord::Token>(&waiting), moved, step, moment()));
  co_await waiting.done.wait();
  const auto& response = std::get<wire::DeleteGroupsResponse>(*waiting.response);
  co_return response.results.front().error_code == wire::ErrorCode::kNone;
}

std::optional<coord::GroupMetrics> GroupDriver::metrics() const {
  if (core_ == nullptr) return std::nullopt;
  return core_->metrics();
}

void GroupDriver::sweep(coord::Sweep what) {
  if (loading_core_ != nullptr) loading_core_->sweep(what);
  if (core_ == nullptr) return;
  current_core().sweep(what);
  submit(std::nullopt);
}

coord::GroupCoordinator& GroupDriver::current_core() const {
  core_->set_image(replicas().image());
  return *core_;
}

coord::Caller GroupDriver::caller_for(const GroupCaller& caller, base::PoolOwner owner,
                                      Waiting& waiting) const {
  GroupCount& count = host_->count();
  const GroupCount::Amount room = count.room(owner);
  return {.token = reinterpret_cast<coord::Token>(&waiting),
          .version = caller.version,
          .client_id = caller.client_id,
          .client_host = caller.client_host,
          .groups_full = room.groups == 0,
          .bytes_left = room.bytes,
          .reserve_bytes = count.reserve_bytes(),
          .assured_bytes = count.assured_bytes()};
}

void GroupDriver::count_groups() {
  const std::size_t bytes = core_ == nullptr ? 0 : core_->memory_bytes();
  const bool changed = bytes != counted_bytes_;
  if (changed) host_->count().change_bytes(std::exchange(counted_bytes_, bytes), bytes);
  const std::size_t of_members = core_ == nullptr ? 0 : core_->member_bytes();
  if (of_members != counted_member_bytes_) {
    host_->count().change_member_bytes(std::exchange(counted_member_bytes_, of_members),
                                       of_members);
  }
  const std::size_t now = core_ == nullptr ? 0 : core_->group_count();
  if (now != counted_) host_->count().change(std::exchange(counted_, now), now);
  // Also when the groups shrink: a member that leaves may have been the last.
  if (changed && host_->count().crowded()) host_->make_way();
}

void GroupDriver::take(coord::Output output, base::PoolOwner owner) {
  if (owner != base::PoolOwner::kNobody) {
    host_->count().took(
        owner, {.groups = std::max(core_->group_count(), counted_) - counted_,
                .bytes = std::max(core_->memory_bytes(), counted_bytes_) - counted_bytes_});
    host_->count().gave_back(
        owner, {.groups = counted_ - std::min(core_->group_count(), counted_),
                .bytes = counted_bytes_ - std::min(core_->memory_bytes(), counted_bytes_)});
  }
  count_groups();
  if (output.group_refused) host_->tell_full();
  for (coord::Answer& answer : output.answers) {
    auto& waiting = *reinterpret_cast<Waiting*>(answer.token);
    waiting.response = std::move(answer.response);
    waiting.done.set();
  }
  for (const std::string& note : output.notes) {
    host_->kind().notes.write(base::LogLevel::kInfo, "{}", {note});
  }
  submit(std::move(output.append));
}

void GroupDriver::begin_load() {
  loading_core_ =
      std::make_unique<coord::GroupCoordinator>(host_->settings(), base::Rng(loop().rng().next()));
  loading_core_->set_image(replicas().image());
}

std::expected<void, std::string> GroupDriver::replay(const coord::LoadedRecord& loaded) {
  return loading_core_->replay(loaded);
}

void GroupDriver::replay_marker(base::ProducerId producer_id, bool commit) {
  loading_core_->replay_marker(producer_id, commit);
}

void GroupDriver::abandon_load() { loading_core_.reset(); }

void GroupDriver::activate() {
  core_ = std::move(loading_core_);
  core_->set_image(replicas().image());  // The sessions of loaded members follow group settings.
  core_->activate(moment());
  count_groups();
}

void GroupDriver::image_changed(const ImagePtr& image) { core_->set_image(image); }

void GroupDriver::committed(std::uint64_t batch) { take(core_->committed(batch, moment())); }

void GroupDriver::append_refused(std::uint64_t batch, wire::ErrorCode error) {
  take(core_->append_refused(batch, error, moment()));
}

base::Instant GroupDriver::wake_at() const { return core_->wake_at(); }

void GroupDriver::tick() { take(core_->step(coord::Tick{}, moment())); }

void GroupDriver::resign() {
  host_->resigned().add(core_->metrics());
  take(core_->resign());
  core_.reset();
  count_groups();
}

}  // namespace moldau::broker
