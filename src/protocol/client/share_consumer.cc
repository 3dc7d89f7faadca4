// The member of a ShareConsumer: heartbeats, the assignment, and its leaders.
#include "client/share_consumer.h"

#include <algorithm>

#include "base/result.h"
#include "base/uuid.h"
#include "client/internal/coordinator_link.h"
#include "client/internal/refusal.h"
#include "rt/sleep.h"
#include "wire/known_phrases.h"
#include "wire/share_group_heartbeat_request.h"
#include "wire/share_group_heartbeat_response.h"

namespace moldau::client {
namespace {

constexpr std::int32_t kLeavingShareEpoch = -1;
// A new group's first assignment waits for its state. A whole interval would be seconds.
constexpr base::Duration kUnassignedBeatMin = std::chrono::milliseconds(50);

ClientError without_share_groups(ClientError error) {
  const bool lacks = error.kind == ClientErrorKind::kUnsupported ||
                     error.code == wire::ErrorCode::kUnsupportedVersion;
  // Our brokers name the command themselves.
  if (lacks && !error.message.contains(wire::kEnableShareGroupsCommand)) {
    error.message += "; an older cluster gets share groups by `" +
                     std::string(wire::kEnableShareGroupsCommand) + "`";
  }
  return error;
}

}  // namespace

ShareConsumer::ShareConsumer(rt::Loop& loop, ClusterOptions cluster, ShareConsumerOptions options)
    : loop_(&loop),
      cluster_(loop, std::move(cluster)),
      options_(std::move(options)),
      coordinator_(std::make_unique<internal::CoordinatorLink>(
          cluster_, options_.group, cluster_.options().channel.request_timeout)),
      member_id_(base::Uuid::random(loop.rng()).to_string()),
      changed_(loop),
      beating_(loop),
      scope_(loop) {}

ShareConsumer::~ShareConsumer() = default;

rt::Task<ClientResult<void>> ShareConsumer::fetch(base::Instant until,
                                                  std::optional<std::int32_t> exactly_max) {
  if (!std::exchange(started_, true)) beating_.spawn(keep_membership());
  while (arrived_.empty()) {
    if (failure_) co_return std::unexpected(*failure_);
    if (loop_->now() >= until) break;
    co_await changed_.wait(std::min(until, start_fetches(exactly_max)));
  }
  co_return {};
}

ClientResult<bool> ShareConsumer::next(AcquiredRecord& record) {
  while (!arrived_.empty()) {
    auto more = arrived_.front().next(contexts_, record);
    for (const RecordLock& gap : arrived_.front().take_gaps()) acknowledge(gap, Verdict::kGap);
    if (more && *more) return true;
    arrived_.pop_front();
    if (!more) return more;
  }
  return false;
}

rt::Task<> ShareConsumer::keep_membership() {
  Backoff delays = cluster_.backoff();
  base::Duration unassigned_beat = kUnassignedBeatMin;
  bool with_topics = true;
  while (!beating_.stop_requested()) {
    const auto interval = co_await heartbeat(with_topics);
    with_topics = !interval;
    base::Duration pause{0};
    if (interval) {
      delays = cluster_.backoff();
      pause = assigned_.empty() ? std::min(*interval, unassigned_beat) : *interval;
      unassigned_beat = assigned_.empty() ? pause + pause / 2 : kUnassignedBeatMin;
    } else if (Cluster::worth_retrying(interval.error())) {
      coordinator_->forget();
      pause = delays.next(loop_->rng());
    } else {
      failure_ = without_share_groups(interval.error());
      changed_.notify_all();
      break;
    }
    co_await rt::sleep_for(*loop_, pause, beating_.token());
  }
}

// Yields when the next one is due.
rt::Task<ClientResult<base::Duration>> ShareConsumer::heartbeat(bool with_topics) {
  using enum wire::ErrorCode;
  wire::ShareGroupHeartbeatRequest request;
  request.group_id = options_.group;
  request.member_id = member_id_;
  request.member_epoch = member_epoch_;
  if (with_topics || member_epoch_ == 0) request.subscribed_topic_names = options_.topics;
  const auto response =
      CO_TRY(co_await coordinator_->call<wire::ShareGroupHeartbeatResponse>(std::move(request)));
  const wire::ErrorCode code = response.error_code;
  if (member_epoch_ > 0 &&
      (code == kUnknownMemberId || code == kFencedMemberEpoch || code == kGroupIdNotFound)) {
    // Its locks are the leaders' matter, and stay.
    member_epoch_ = 0;
    assigned_.clear();
    co_return base::Duration(0);
  }
  if (code != kNone) {
    co_return std::unexpected(
        internal::refusal("group " + options_.group.value(), code, response.error_message));
  }
  member_epoch_ = response.member_epoch;
  take_assignment(response);
  co_return std::max<base::Duration>(response.heartbeat_interval_ms, kUnassignedBeatMin);
}

void ShareConsumer::take_assignment(const wire::ShareGroupHeartbeatResponse& response) {
  if (!response.assignment) return;
  assigned_.clear();
  for (const auto& topic : response.assignment->topic_partitions) {
    for (const base::PartitionIndex index : topic.partitions) {
      assigned_.insert({.topic_id = topic.topic_id, .partition = index});
    }
  }
  changed_.notify_all();
}

const TopicInfo* ShareConsumer::topic_of(base::TopicId id) const {
  for (const base::TopicName& name : options_.topics) {
    const TopicInfo* info = cluster_.cached_topic(name);
    if (info != nullptr && info->id == id) return info;
  }
  return nullptr;
}

std::map<base::BrokerId, ShareConsumer::Partitions> ShareConsumer::assignment_by_leader() {
  std::map<base::BrokerId, Partitions> by_leader;
  for (const base::TopicIdPartition& id : assigned_) {
    const TopicInfo* info = topic_of(id.topic_id);
    const auto index = static_cast<std::size_t>(id.partition.value());
    if (info != nullptr && index < info->partitions.size() &&
        info->partitions[index].leader != base::kNoBroker) {
      by_leader[info->partitions[index].leader].insert(id);
    } else {
      doubt_metadata();
    }
  }
  return by_leader;
}

void ShareConsumer::doubt_metadata() {
  if (scope_.stop_requested() || std::exchange(refreshing_, true)) return;
  scope_.spawn(refresh_metadata());
}

// A failure shows at the partitions, which then ask for it again.
rt::Task<> ShareConsumer::refresh_metadata() {
  static_cast<void>(co_await cluster_.refresh(options_.topics, cluster_.default_deadline()));
  changed_.notify_all();
  co_await rt::sleep_for(*loop_, cluster_.options().backoff_max / 4, scope_.token());
  refreshing_ = false;
  changed_.notify_all();
}

rt::Task<> ShareConsumer::leave() {
  co_await commit();
  for (auto& [leader, session] : sessions_) {
    if (session.channel == nullptr) continue;
    session.busy = true;
    scope_.spawn(commit_to(&session, true));
  }
  while (any_busy()) co_await changed_.wait();
  co_await beating_.stop_and_join();
  if (member_epoch_ <= 0) co_return;
  wire::ShareGroupHeartbeatRequest request;
  request.group_id = options_.group;
  request.member_id = member_id_;
  request.member_epoch = kLeavingShareEpoch;
  member_epoch_ = 0;
  assigned_.clear();
  // A coordinator that does not hear it learns it when the session ends.
  static_cast<void>(
      co_await coordinator_->call<wire::ShareGroupHeartbeatResponse>(std::move(request)));
}

rt::Task<> ShareConsumer::close() {
  beating_.stop();
  scope_.stop();
  coordinator_->stop();
  co_await cluster_.close();
  co_await beating_.join();
  co_await scope_.join();
  co_await coordinator_->close();
}

}  // namespace moldau::client
