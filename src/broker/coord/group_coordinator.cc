#include "coord/group_coordinator.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "coord/internal/consumer_requests.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/groups.h"
#include "coord/internal/membership.h"
#include "coord/internal/offsets.h"
#include "coord/internal/present_topic.h"
#include "coord/internal/rebalance.h"
#include "coord/internal/response_error.h"
#include "coord/internal/returning_topics.h"
#include "coord/internal/shard.h"
#include "coord/internal/share_groups.h"
#include "coord/internal/streams_requests.h"
#include "coord/internal/streams_step.h"
#include "coord/refusal.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;

// Runs a request that may write, unless too many batches are under way.
template <class Request, class Run>
Output serve(Shard& shard, const Caller& caller, const Request& request, const Moment& moment,
             Run run) {
  ASSERT(shard.active);
  Step step(moment);
  if (shard.appends.full()) {
    step.answers.push_back(
        {.token = caller.token,
         .response = refusal(request, caller.version, ErrorCode::kCoordinatorNotAvailable)});
  } else {
    run(shard, step, caller, request);
  }
  if constexpr (requires { request.group_id; }) shard.touched(request.group_id);
  return finish(shard, std::move(step));
}

}  // namespace

GroupCoordinator::GroupCoordinator(const GroupSettings& settings, base::Rng chance)
    : shard_(std::make_unique<Shard>(Shard{.settings = settings, .chance = chance})) {}

GroupCoordinator::~GroupCoordinator() = default;

std::expected<void, std::string> GroupCoordinator::replay(const LoadedRecord& loaded) {
  ASSERT(!shard_->active);
  const std::optional<Record> record = TRY(decode(loaded.record));
  DurableState& durable = shard_->durable;
  if (record) durable.replay(*record, {loaded.producer_id, loaded.producer_epoch}, true);
  return {};
}

void GroupCoordinator::replay_marker(base::ProducerId producer_id, bool commit) {
  ASSERT(!shard_->active);
  DurableState& durable = shard_->durable;
  durable.replay_marker(producer_id, commit, true);
}

void GroupCoordinator::activate(const Moment& moment) {
  Shard& shard = *shard_;
  ASSERT(!shard.active);
  shard.active = true;
  ASSERT(shard.durable.settled());
  shard.copy_readers.begin(shard.durable, *shard.image);
  Step step(moment);
  const auto size_max = static_cast<std::size_t>(shard.settings.group_size_max);
  for (const auto& [id, entry] : shard.durable.groups()) {
    const StoredGroup* stored = entry.group.latest();
    if (stored != nullptr && stored->type == GroupType::kConsumer) {
      ConsumerStep(shard, step, id).watch_members();
    }
    if (stored != nullptr && stored->type == GroupType::kShare)
      watch_share_members(shard, step, id);
    if (stored != nullptr && stored->type == GroupType::kStreams) {
      StreamsStep(shard, step, id).watch_members();
    }
    if (stored == nullptr || !stored->metadata || stored->metadata->members.empty()) continue;
    ClassicGroup& group = shard.live.add(ClassicGroup(id, *stored->metadata));
    for (auto& [member_id, member] : group.members()) restart_session(step, group, member);
    if (group.members().size() > size_max) {
      prepare_rebalance(shard, step, group, "it has more members than group.max.size");
    }
    shard.live.queue(id);
  }
  // All members have yet to join again, so nothing can have come to an end.
  ASSERT(step.records.empty());
  ASSERT(step.answers.empty());
  shard.upkeep.next_check = moment.now + upkeep_interval(shard.settings);
}

Output GroupCoordinator::resign() {
  Shard& shard = *shard_;
  Step step(Moment{});
  for (Appends::Entry& entry : shard.appends.entries) {
    for (Answer& answer : entry.answers) {
      refuse_held_back(answer.response, ErrorCode::kNotCoordinator);
      step.answers.push_back(std::move(answer));
    }
  }
  shard.live.for_each(
      [&](ClassicGroup& group) { refuse_all(step, group, ErrorCode::kNotCoordinator); });
  shard.appends = {};
  shard.active = false;
  return {.answers = std::move(step.answers), .append = {}, .notes = {}};
}

Output GroupCoordinator::step(const Caller& caller, const wire::JoinGroupRequest& request,
                              const Moment& moment) {
  return serve(*shard_, caller, request, moment, join_group);
}

Output GroupCoordinator::step(const Caller& caller, const wire::SyncGroupRequest& request,
                              const Moment& moment) {
  return serve(*shard_, caller, request, moment, sync_group);
}

Output GroupCoordinator::step(const Caller& caller, const wire::HeartbeatRequest& request,
                              const Moment& moment) {
  return serve(*shard_, caller, request, moment, heartbeat);
}

Output GroupCoordinator::step(const Caller& caller, const wire::LeaveGroupRequest& request,
                              const Moment& moment) {
  return serve(*shard_, caller, request, moment, leave_group);
}

Output GroupCoordinator::step(const Caller& caller, const wire::OffsetCommitRequest& request,
                              const Moment& moment) {
  return serve(*shard_, caller, request, moment, commit_offsets);
}

Output GroupCoordinator::step(const Caller& caller,
                              const wire::ConsumerGroupHeartbeatRequest& request, RegexMatch* match,
                              const Moment& moment) {
  return serve(*shard_, caller, request, moment, [&](Shard& shard, Step& step, const auto&...) {
    consumer_heartbeat(shard, step, caller, request, *match);
  });
}

Output GroupCoordinator::step(const Caller& caller, const ShareRequest& request,
                              const Moment& moment) {
  return serve(*shard_, caller, request, moment, serve_share_group);
}

Output GroupCoordinator::step(const Caller& caller,
                              const wire::StreamsGroupHeartbeatRequest& request,
                              MissingTopics* missing, const Moment& moment) {
  return serve(*shard_, caller, request, moment, [&](Shard& shard, Step& step, const auto&...) {
    streams_heartbeat(shard, step, caller, request, *missing);
  });
}

Output GroupCoordinator::step(const Caller& caller, const wire::TxnOffsetCommitRequest& request,
                              std::uint64_t guard, const Moment& moment) {
  return serve(*shard_, caller, request, moment, [&](Shard& shard, Step& step, const auto&...) {
    step.producer = {.id = request.producer_id, .epoch = request.producer_epoch, .guard = guard};
    commit_in_transaction(shard, step, caller, request);
  });
}

Output GroupCoordinator::step(const Caller& caller, const TxnMarker& marker, const Moment& moment) {
  return serve(*shard_, caller, marker, moment, [&](Shard& shard, Step& step, const auto&...) {
    if (!marker.commit) shard.copy_readers.aborted(marker.producer_id);
    step.marker = marker;
    step.held_back.push_back({.token = caller.token, .response = MarkerResponse{}});
  });
}

Output GroupCoordinator::step(const Caller& caller, const wire::OffsetDeleteRequest& request,
                              const Moment& moment) {
  return serve(*shard_, caller, request, moment, delete_offsets);
}

Output GroupCoordinator::step(const Caller& caller, const wire::DeleteGroupsRequest& request,
                              const Moment& moment) {
  return serve(*shard_, caller, request, moment, delete_groups);
}

Output GroupCoordinator::step(const Caller& caller, const OffsetFetchRequestGroup& request,
                              bool require_stable, const Moment& moment) {
  return serve(*shard_, caller, request, moment,
               [&](Shard& shard, Step& step, const Caller&, const OffsetFetchRequestGroup&) {
                 const View view = require_stable ? View::kLatest : View::kCommitted;
                 auto& answers = require_stable ? step.held_back : step.answers;
                 const ErrorCode error = check_fetching_member(shard, request);
                 if (require_stable && error == ErrorCode::kNone) {
                   shard.copy_readers.fetched(shard, request);
                 }
                 answers.push_back({.token = caller.token,
                                    .response = error == ErrorCode::kNone
                                                    ? fetch_offsets(shard, request, view)
                                                    : refusal(request, caller.version, error)});
               });
}

Output GroupCoordinator::committed(std::uint64_t batch, const Moment& moment) {
  Step step(moment);
  settle_appends(*shard_, step, batch);
  return finish(*shard_, std::move(step));
}

Output GroupCoordinator::append_refused(std::uint64_t batch, ErrorCode error,
                                        const Moment& moment) {
  Step step(moment);
  refuse_appends(*shard_, step, batch, error);
  return finish(*shard_, std::move(step));
}

Output GroupCoordinator::step(Tick, const Moment& moment) {
  Shard& shard = *shard_;
  ASSERT(shard.active);
  Step step(moment);
  expire_appends(shard, step);
  if (!shard.appends.full()) {
    for (std::size_t i = 0; i < kGroupsInTickMax && shard.live.wake_at() <= moment.now; ++i) {
      ClassicGroup& group = shard.live.next();
      const base::GroupId id = group.id();
      run_timers(shard, step, group);
      shard.touched(id);
    }
    const auto run_due = [&](const auto& groups, void (*run)(Shard&, Step&)) {
      for (std::size_t i = 0; i < kGroupsInTickMax && groups.wake_at() <= moment.now &&
                              step.records.size() < kRecordsInTickMax;
           ++i) {
        run(shard, step);
      }
    };
    run_due(shard.consumers, run_consumer_timers);
    run_due(shard.shares, run_share_timers);
    run_due(shard.streams, run_streams_timers);
    run_upkeep(shard, step);
  }
  return finish(shard, std::move(step));
}

base::Instant GroupCoordinator::wake_at() const {
  const Shard& shard = *shard_;
  if (!shard.active) return base::kNever;
  if (shard.appends.full()) return shard.appends.wake_at();
  return std::min({shard.appends.wake_at(), shard.live.wake_at(), shard.consumers.wake_at(),
                   shard.shares.wake_at(), shard.streams.wake_at(), shard.upkeep.wake_at()});
}

void GroupCoordinator::set_image(std::shared_ptr<const metadata::Image> image) {
  Shard& shard = *shard_;
  if (image == shard.image) return;
  if (!shard.topics_at_load) shard.topics_at_load = image->topic_names();
  const metadata::Image& before = *shard.image;
  if (!image->topics().same_as(before.topics())) ++shard.topics_version;
  if (!image->topic_names().same_as(before.topic_names()) ||
      !image->acls().same_as(before.acls())) {
    ++shard.names_version;
  }
  doubt_static_members(shard, *image);
  shard.image = std::move(image);
}

void GroupCoordinator::sweep(Sweep what) { shard_->upkeep.ask_for(what); }

OffsetFetchResponseGroup GroupCoordinator::committed_offsets(
    const OffsetFetchRequestGroup& request) const {
  return fetch_offsets(*shard_, request, View::kCommitted);
}

std::vector<ListedOffset> GroupCoordinator::list_offsets(std::size_t count_max) const {
  return coord::list_offsets(*shard_, count_max);
}

std::vector<GroupSize> GroupCoordinator::list_sizes(std::size_t count_max) const {
  std::vector<GroupSize> sizes;
  for (const auto& [id, entry] : shard_->durable.groups()) {
    if (sizes.size() == count_max) break;
    const GroupStatus status = status_of(*shard_, id);
    if (status.exists) sizes.push_back({.group = id, .members = status.member_count()});
  }
  return sizes;
}

void GroupCoordinator::visit_offsets(const OffsetVisitor& visit) const {
  for (const auto& [group, entry] : shard_->durable.groups()) {
    for (const auto& [topic, partitions] : entry.topics) {
      const PresentTopic present(*shard_, topic);
      for (const auto& [partition, timeline] : partitions) {
        const CommittedOffset* one = present.committed(timeline.committed());
        if (one == nullptr) continue;
        visit({&group, &topic, one->topic_id, partition, one->offset, one->metadata,
               one->producer_id, one->producer_epoch});
      }
    }
  }
}

wire::ListGroupsResponse GroupCoordinator::list_groups(
    const wire::ListGroupsRequest& request) const {
  return coord::list_groups(*shard_, request);
}

wire::DescribeGroupsResponse GroupCoordinator::describe_groups(
    const wire::DescribeGroupsRequest& request, std::int16_t version) const {
  return coord::describe_groups(*shard_, request, version);
}

wire::ConsumerGroupDescribeResponse GroupCoordinator::describe_consumer_groups(
    const wire::ConsumerGroupDescribeRequest& request) const {
  return coord::describe_consumer_groups(*shard_, request);
}

wire::ShareGroupDescribeResponse GroupCoordinator::describe_share_groups(
    const wire::ShareGroupDescribeRequest& request) const {
  return coord::describe_share_groups(*shard_, request);
}

std::optional<Places> GroupCoordinator::share_partitions(const base::GroupId& id) const {
  return coord::share_partitions(*shard_, id);
}

wire::StreamsGroupDescribeResponse GroupCoordinator::describe_streams_groups(
    const wire::StreamsGroupDescribeRequest& request) const {
  return coord::describe_streams_groups(*shard_, request);
}

GroupMetrics GroupCoordinator::metrics() const { return metrics_of(*shard_); }

std::uint64_t GroupCoordinator::offset_count() const { return shard_->durable.offset_count(); }

std::size_t GroupCoordinator::memory_bytes() const {
  return shard_->durable.bytes() + *shard_->member_bytes;
}

std::size_t GroupCoordinator::member_bytes() const {
  return memory_bytes() - shard_->durable.resting_bytes();
}

std::size_t GroupCoordinator::group_count() const { return shard_->durable.groups().size(); }

std::uint64_t GroupCoordinator::digest() const { return shard_->durable.digest(); }

}  // namespace moldau::coord
