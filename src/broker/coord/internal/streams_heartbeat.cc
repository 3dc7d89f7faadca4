// StreamsGroupHeartbeat: the one request by which a member joins with its topology, learns and
// acknowledges its tasks, and leaves.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "base/utf8.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/groups.h"
#include "coord/internal/shard.h"
#include "coord/internal/streams_checks.h"
#include "coord/internal/streams_endpoints.h"
#include "coord/internal/streams_requests.h"
#include "coord/internal/streams_step.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;
using StreamsReply = wire::StreamsGroupHeartbeatResponse;
using LayoutPtr = std::shared_ptr<const StreamsLayout>;

constexpr std::int16_t kMissingTagsVersion = 1;
// A member that waits for tasks is asked to come back at most so many times sooner.
constexpr int kStreamsHaste = 10;
constexpr std::size_t kStatusBytesMax = 2'000;  // it quotes the client's names
constexpr std::size_t kTaskOffsetBytes = 160;

void add_status(StreamsReply& response, StreamsStatusCode code, std::string_view detail) {
  if (!response.status) response.status.emplace();
  response.status->push_back(
      {.status_code = static_cast<std::int8_t>(code),
       .status_detail = std::string(base::utf8_prefix(detail, kStatusBytesMax)),
       .unknown_tags = {}});
}

bool moves_tasks(const StreamsProfile& before, const StreamsProfile& next) {
  return before.topology_epoch != next.topology_epoch || before.rack_id != next.rack_id ||
         before.client_tags != next.client_tags || before.process_id != next.process_id;
}

// One heartbeat on its way through the checks and the group.
class StreamsBeat {
 public:
  StreamsBeat(StreamsStep& turn, const Caller& caller,
              const wire::StreamsGroupHeartbeatRequest& request)
      : turn_(&turn), caller_(&caller), request_(&request), id_(&request.member_id) {}

  OrGroupError<StreamsReply> run(MissingTopics& missing) {
    TRY(check_form(*request_));
    read_owned_tasks();
    TRY(check_group());
    if (request_->member_epoch < 0) return leave();
    const std::string before_id = TRY(identify());
    const StreamsMember* before = turn_->group().find(before_id);
    Stored<StreamsProfile> next = TRY(next_profile(before));
    const Stored<Topology> topology = TRY(topology_in_force());
    layout_ = TRY(current_layout(topology));
    TRY(check_tasks(*request_, *layout_));
    if (request_->task_offsets) offsets_ = TRY(task_offsets_in(*request_->task_offsets));
    if (request_->task_end_offsets)
      end_offsets_ = TRY(task_offsets_in(*request_->task_end_offsets));
    TRY(check_room(before, next.get(), topology));

    const bool creates = open_group();
    if (before != nullptr && joins() && request_->instance_id &&
        before->held().epoch == kAwayEpoch) {
      turn_->replace_member(before_id, *id_);
    }
    missing = layout_->topics_to_create();
    return advance(std::move(next), creates);
  }

 private:
  [[nodiscard]] bool joins() const { return request_->member_epoch == 0; }

  void read_owned_tasks() {
    const auto& said = *request_;
    if (!said.active_tasks || !said.standby_tasks || !said.warmup_tasks) return;
    add_copies(copies_, TaskRole::kActive, *said.active_tasks);
    add_copies(copies_, TaskRole::kStandby, *said.standby_tasks);
    add_copies(copies_, TaskRole::kWarmup, *said.warmup_tasks);
    normalize(copies_);
    owned_ = &copies_;
  }

  [[nodiscard]] OrGroupError<void> check_group() const {
    const std::string& name = turn_->id().value();
    const GroupStatus status = status_of(turn_->shard(), turn_->id());
    // Kafka Streams leaves its group to join again, when its transaction has to abort.
    if (!joins() && (!status.exists || status.type == GroupType::kClassic)) {
      return member_without_group(*id_, name);
    }
    if (!status.exists && caller_->groups_full) {
      turn_->step().group_refused = true;
      return group_error(ErrorCode::kCoordinatorNotAvailable,
                         "This broker has as many groups as moldau.groups.max allows.");
    }
    if (!status.exists || status.type == GroupType::kStreams) return {};
    if (status.type == GroupType::kClassic && status.is_empty()) return {};
    return group_error(ErrorCode::kGroupIdNotFound, "Group " + name + " is not a streams group.");
  }

  // The id under which the group knows the member, or will.
  [[nodiscard]] OrGroupError<std::string> identify() const {
    const StreamsGroup& group = turn_->group();
    const auto& instance = request_->instance_id;
    if (!joins()) {
      const StreamsMember* member = TRY(known_member(group, turn_->id(), *id_, instance));
      TRY(check_epoch(member->held(), request_->member_epoch, owned_));
      return *id_;
    }
    const std::string* holder = instance ? group.static_member(*instance) : nullptr;
    const std::int32_t size_max = turn_->shard().settings.streams.size_max;
    if (holder == nullptr && group.find(*id_) == nullptr &&
        std::cmp_greater_equal(group.members().size(), size_max)) {
      return group_error(ErrorCode::kGroupMaxSizeReached,
                         "The streams group has reached its maximum capacity of " +
                             std::to_string(size_max) + " members.");
    }
    // With its own id it has lost the response to its join, or was fenced.
    if (holder == nullptr || *holder == *id_) return *id_;
    if (group.find(*holder)->held().epoch == kAwayEpoch && group.find(*id_) == nullptr) {
      return *holder;
    }
    return group_error(ErrorCode::kUnreleasedInstanceId,
                       "Static member " + *id_ + " with instance id " + instance.value_or("") +
                           " cannot join the group because the instance id is owned by " + *holder +
                           " member.");
  }

  // Null when the member says nothing new. A field that is left out stays.
  [[nodiscard]] OrGroupError<Stored<StreamsProfile>> next_profile(
      const StreamsMember* before) const {
    const auto& said = *request_;
    const StreamsProfile& now = before == nullptr ? no_profile() : before->profile();
    StreamsProfile next = now;
    if (said.instance_id) next.instance_id = said.instance_id;
    if (said.rack_id) next.rack_id = said.rack_id;
    if (said.rebalance_timeout_ms.count() != -1) {
      next.rebalance_timeout_ms = said.rebalance_timeout_ms;
    }
    if (said.topology) next.topology_epoch = said.topology->epoch;
    if (said.process_id) next.process_id = *said.process_id;
    if (said.client_tags) {
      next.client_tags.clear();
      for (const auto& tag : *said.client_tags) {
        next.client_tags.push_back({.key = tag.key, .value = tag.value, .unknown_tags = {}});
      }
      std::ranges::sort(next.client_tags, {}, &StreamsProfile::KeyValue::key);
    }
    if (joins()) next.user_endpoint.reset();
    if (const auto& endpoint = said.user_endpoint) {
      next.user_endpoint = {.host = endpoint->host, .port = endpoint->port, .unknown_tags = {}};
    }
    next.client_id = caller_->client_id;
    next.client_host = caller_->client_host;
    if (before != nullptr && before->stored_profile && next == now) return nullptr;
    if (charged_bytes(next) > std::max(kStreamsMemberBytesMax, charged_bytes(now))) {
      return group_error(ErrorCode::kInvalidRequest,
                         "The member's ids, endpoint and client tags take more than " +
                             std::to_string(kStreamsMemberBytesMax) + " bytes. Use fewer tags.");
    }
    return to_stored(std::move(next));
  }

  // The group's, or the member's if the group has none yet.
  [[nodiscard]] OrGroupError<Stored<Topology>> topology_in_force() const {
    const Stored<Topology>& stored = turn_->group().topology();
    const auto& brought = request_->topology;
    if (stored == nullptr && !brought) {
      return group_error(ErrorCode::kFencedMemberEpoch,
                         "The group has no topology. The member must abandon all its partitions "
                         "and rejoin.");
    }
    if (!brought || (stored != nullptr && stored->epoch > brought->epoch)) return stored;
    Topology topology = topology_of(*brought);
    if (stored == nullptr) {
      TRY(check_size(topology));
      return to_stored(std::move(topology));
    }
    if (same_topology(*stored, topology)) return stored;
    return group_error(ErrorCode::kInvalidRequest, "Topology updates are not supported yet.");
  }

  [[nodiscard]] OrGroupError<LayoutPtr> current_layout(const Stored<Topology>& topology) const {
    const Shard& shard = turn_->shard();
    const LiveStreamsGroup* soft = shard.streams.find(turn_->id());
    if (soft != nullptr && soft->layout != nullptr && soft->layout->topology == topology &&
        (soft->topics_version == shard.topics_version ||
         soft->layout->topics_hash == hash_topics(*topology, *shard.image))) {
      return soft->layout;
    }
    auto layout = lay_out(topology, *shard.image);
    if (!layout) return group_error(ErrorCode::kStreamsInvalidTopology, std::move(layout.error()));
    return std::make_shared<const StreamsLayout>(std::move(*layout));
  }

  [[nodiscard]] OrGroupError<void> check_room(const StreamsMember* before,
                                              const StreamsProfile* next,
                                              const Stored<Topology>& topology) const {
    std::size_t bytes = next == nullptr ? 0 : charged_bytes(*next);
    if (topology != turn_->group().topology()) bytes += charged_bytes(*topology);
    if (before == nullptr) {
      const bool exists = turn_->shard().durable.entry(turn_->id()) != nullptr;
      bytes += kMemberOverheadBytes + 2 * id_->size();
      if (bytes <= caller_->bytes_left_to_join(exists)) return {};
    } else {
      const std::size_t had = std::max(kMemberBytesAlways, charged_bytes(before->profile()));
      if (bytes <= had + caller_->bytes_left_for_members()) return {};
    }
    turn_->step().group_refused = true;
    return std::unexpected(groups_lack_memory());
  }

  // The first change. An empty classic group makes way, and leaves its offsets to this one. Returns
  // whether the group is new.
  bool open_group() {
    Shard& shard = turn_->shard();
    const bool creates = streams_group(shard, turn_->id()) == nullptr;
    if (creates && shard.durable.group(turn_->id()) != nullptr) {
      delete_group(shard, turn_->step(), turn_->id());
      replay_so_far(shard, turn_->step());
    }
    LiveStreamsGroup& soft = turn_->live();
    soft.layout = layout_;
    soft.topics_version = shard.topics_version;
    const base::Instant now = turn_->step().moment.now;
    if (turn_->group().members().empty() && soft.assigns_from <= now) {
      soft.assigns_from = now + turn_->terms().initial_delay;
    }
    return creates;
  }

  // Returns why the tasks must be assigned anew; empty when they need not.
  std::string store_profile(Stored<StreamsProfile> next) {
    if (next == nullptr) return {};
    const StreamsMember* member = turn_->group().find(*id_);
    std::string reason;
    if (member == nullptr) {
      reason = "member " + *id_ + " joined";
    } else if (!request_->instance_id || moves_tasks(member->profile(), *next)) {
      reason = "member " + *id_ + " changed its settings";
    }
    turn_->write(*id_, std::move(next));
    return reason;
  }

  // They only guide the assignor, so they are dropped when the memory is short.
  void keep_offsets(std::optional<TaskOffsets>& offsets, ToldOffsets& told) const {
    if (!offsets) return;
    std::size_t bytes = 0;
    for (const auto& [task, offset] : *offsets)
      bytes += kTaskOffsetBytes + task.subtopology->size();
    const std::size_t had = told.charge ? told.charge->bytes() : 0;
    told = {};
    if (bytes > had + caller_->bytes_left / 2) return;
    told = {.offsets = std::move(*offsets),
            .charge = std::make_shared<const MemoryCharge>(turn_->shard().member_bytes, bytes)};
  }

  StreamsReply advance(Stored<StreamsProfile> next, bool creates) {
    const StreamsMember* known = turn_->group().find(*id_);
    const StreamsMember before = known == nullptr ? StreamsMember{} : *known;
    std::string reason = store_profile(std::move(next));
    if (turn_->group().topology() == nullptr) turn_->write({}, layout_->topology);
    turn_->update_epoch(*layout_, std::move(reason));
    LiveStreamsGroup& soft = turn_->live();
    keep_offsets(offsets_, soft.members[*id_].task_offsets);
    keep_offsets(end_offsets_, soft.members[*id_].task_end_offsets);
    const auto delay = turn_->assign_if_due(*caller_, *layout_);
    turn_->reconcile(*id_, owned_);
    turn_->restart_session(*id_);
    note_shutdown();

    const StreamsMember& member = *turn_->group().find(*id_);
    const bool changed = before.stored_held != member.stored_held &&
                         before.held().assigned != member.held().assigned;
    const auto& endpoint = member.profile().user_endpoint;
    if (!creates && (endpoint != before.profile().user_endpoint || (changed && endpoint))) {
      turn_->note_endpoints_changed();
    }
    StreamsReply response;
    response.member_id = *id_;
    response.member_epoch = member.held().epoch;
    response.heartbeat_interval_ms = next_beat_in(member.held(), delay);
    response.task_offset_interval_ms = turn_->terms().task_offset_interval;
    response.acceptable_recovery_lag = turn_->terms().acceptable_recovery_lag;
    tell_tasks(before.held(), member.held(), changed, response);
    tell_endpoints(response);
    tell_statuses(member.profile(), delay, response);
    return response;
  }

  void note_shutdown() {
    std::optional<std::string>& asker = turn_->live().shutdown_by;
    if (!request_->shutdown_application || asker) return;
    asker = base::utf8_prefix(*id_, wire::kRebalanceReasonBytesMax);
    turn_->step().notes.push_back("member " + asker.value_or("") + " of streams group " +
                                  turn_->id().value() + " asks the whole application to shut down");
  }

  // A member waits for missing source topics two intervals long before it gives up, so that
  // interval is never shortened.
  [[nodiscard]] base::Milliseconds32 next_beat_in(
      const HeldTasks& held, const std::optional<AssignmentDelay>& delay) const {
    const base::Milliseconds32 usual = turn_->terms().heartbeat_interval;
    const auto shortest = std::max(usual / kStreamsHaste, base::Milliseconds32(1));
    const auto& obstacle = layout_->obstacle;
    if (obstacle && obstacle->code != StreamsStatusCode::kMissingInternalTopics) return usual;
    if (held.state == MemberState::kUnreleased) return shortest;
    if (!delay || !delay->left || *delay->left >= usual) return usual;
    return std::max(shortest, std::chrono::ceil<base::Milliseconds32>(*delay->left));
  }

  // Responses list the tasks until the member acknowledges them: a balancer or an entry can deliver
  // a heartbeat that its client has given up, and nobody reads the response.
  void tell_tasks(const HeldTasks& before, const HeldTasks& held, bool changed,
                  StreamsReply& response) const {
    bool& unacknowledged = turn_->live().members[*id_].unacknowledged;
    if (owned_ != nullptr) {
      unacknowledged = *owned_ != held.assigned;
    } else if (changed) {
      unacknowledged = true;
    }
    if (!joins() && !changed && !unacknowledged && request_->member_epoch == before.epoch) return;
    list_copies(held.assigned, TaskRole::kActive, response.active_tasks.emplace());
    list_copies(held.assigned, TaskRole::kStandby, response.standby_tasks.emplace());
    list_copies(held.assigned, TaskRole::kWarmup, response.warmup_tasks.emplace());
  }

  void tell_endpoints(StreamsReply& response) const {
    LiveStreamsGroup& soft = turn_->live();
    const StreamsGroup& group = turn_->group();
    const bool heard = std::exchange(soft.members[*id_].heard_endpoints, true);
    response.endpoint_information_epoch = soft.endpoints_epoch;
    if (soft.endpoints_epoch == request_->endpoint_information_epoch &&
        (heard || group.endpoints() == 0)) {
      return;
    }
    response.partitions_by_user_endpoint =
        partitions_by_endpoint(group, *id_, *layout_, *turn_->shard().image);
  }

  void tell_statuses(const StreamsProfile& profile, const std::optional<AssignmentDelay>& delay,
                     StreamsReply& response) const {
    using enum StreamsStatusCode;
    const std::int32_t topology_epoch = layout_->topology->epoch;
    if (profile.topology_epoch < topology_epoch) {
      add_status(response, kStaleTopology,
                 "The member's topology epoch " + std::to_string(profile.topology_epoch) +
                     " is behind the group's topology epoch " + std::to_string(topology_epoch) +
                     ".");
    }
    if (delay) add_status(response, kAssignmentDelayed, delay->why);
    if (const auto& obstacle = layout_->obstacle) {
      add_status(response, obstacle->code, obstacle->detail);
    }
    if (const auto& asker = turn_->live().shutdown_by) {
      add_status(response, kShutdownApplication,
                 "Streams group member " + *asker +
                     " encountered a fatal error and requested a shutdown for the entire "
                     "application.");
    }
    std::string missing;
    for (const std::string& tag : turn_->terms().rack_tags) {
      if (std::ranges::binary_search(profile.client_tags, tag, {},
                                     &StreamsProfile::KeyValue::key)) {
        continue;
      }
      base::append_listed(missing, tag);
    }
    if (missing.empty() || caller_->version < kMissingTagsVersion) return;
    add_status(response, kMissingClientTags,
               "Missing required client tags for rack-aware standby assignment: [" + missing +
                   "]. Configure them via 'client.tag.<tagKey>' in your Streams config.");
  }

  OrGroupError<StreamsReply> leave() {
    const StreamsMember* member =
        TRY(known_member(turn_->group(), turn_->id(), *id_, request_->instance_id));
    note_shutdown();
    if (request_->member_epoch == kAwayEpoch) {
      // Its tasks wait for it until its session ends.
      HeldTasks away = member->held();
      away.epoch = kAwayEpoch;
      away.revoking.clear();
      for (TaskCopy& copy : away.assigned) copy.since_epoch = 0;
      turn_->write(*id_, to_stored(std::move(away)));
      turn_->live().members[*id_].revocation = base::kNever;
    } else {
      turn_->remove_members({*id_}, "member " + *id_ + " left");
    }
    StreamsReply response;
    response.member_id = *id_;
    response.member_epoch = request_->member_epoch;
    return response;
  }

  StreamsStep* turn_;
  const Caller* caller_;
  const wire::StreamsGroupHeartbeatRequest* request_;
  const std::string* id_;  // of the member
  TaskCopies copies_;
  const TaskCopies* owned_ = nullptr;  // null when the request does not say
  LayoutPtr layout_;
  std::optional<TaskOffsets> offsets_;
  std::optional<TaskOffsets> end_offsets_;
};

}  // namespace

void streams_heartbeat(Shard& shard, Step& step, const Caller& caller,
                       const wire::StreamsGroupHeartbeatRequest& request, MissingTopics& missing) {
  StreamsStep turn(shard, step, request.group_id);
  auto response = StreamsBeat(turn, caller, request).run(missing);
  StreamsReply reply;
  if (response) {
    reply = std::move(*response);
  } else {
    reply.error_code = response.error().code;
    reply.error_message = base::utf8_prefix(response.error().message, kStatusBytesMax);
  }
  respond_when_settled(shard, step, request.group_id, {caller.token, std::move(reply)});
}

}  // namespace moldau::coord
