#include <algorithm>
#include <array>
#include <utility>

#include "base/bytes.h"
#include "base/endian.h"
#include "coord/internal/consumer_requests.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/groups.h"
#include "coord/internal/membership.h"
#include "coord/internal/rebalance.h"
#include "coord/internal/shard.h"
#include "coord/internal/streams_step.h"
#include "wire/reader.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;

// From version 4 a dynamic member gets its id first and joins with it (KIP-394).
constexpr std::int16_t kMemberIdRequiredVersion = 4;
constexpr std::size_t kReasonBytesMax = 255;
constexpr std::size_t kUuidBytes = 36;

// One JoinGroup on its way through the checks.
struct Join {
  const Caller& caller;
  const wire::JoinGroupRequest& request;
  std::shared_ptr<std::size_t> member_bytes;  // of all members

  [[nodiscard]] std::size_t bytes() const {
    // The member's id begins with its client's id or its instance id.
    std::size_t sum = kMemberOverheadBytes + 2 * caller.client_id.size();
    if (request.group_instance_id) sum += 2 * request.group_instance_id->size();
    for (const auto& protocol : request.protocols) {
      sum += sizeof(Protocol) + protocol.name.size() + protocol.metadata.size();
    }
    return sum;
  }
  [[nodiscard]] std::shared_ptr<const MemoryCharge> charge() const {
    return std::make_shared<const MemoryCharge>(member_bytes, bytes());
  }
  [[nodiscard]] Waiting waiting() const {
    return {.token = caller.token, .version = caller.version};
  }
  [[nodiscard]] base::Milliseconds32 rebalance_timeout() const {
    return caller.version == 0 ? request.session_timeout_ms : request.rebalance_timeout_ms;
  }
  // Why the group rebalances, for the log.
  [[nodiscard]] std::string reason(std::string_view what) const {
    std::string text = "member " + std::string(what);
    if (request.reason && !request.reason->empty()) {
      text += "; client reason: " + request.reason->substr(0, kReasonBytesMax);
    }
    return text;
  }
};

std::vector<Protocol> protocols_of(const wire::JoinGroupRequest& request) {
  std::vector<Protocol> protocols;
  protocols.reserve(request.protocols.size());
  for (const auto& protocol : request.protocols) {
    protocols.push_back({.name = protocol.name, .metadata = protocol.metadata.compacted()});
  }
  return protocols;
}

// java.util.UUID's text: 8-4-4-4-12 hexadecimal digits.
std::string uuid_text(const base::Uuid& uuid) {
  std::array<std::byte, 16> bytes{};
  base::store_be(bytes.data(), uuid.msb);
  base::store_be(bytes.data() + 8, uuid.lsb);
  std::string text = base::to_hex(bytes);
  for (const std::size_t dash : {8U, 13U, 18U, 23U}) text.insert(dash, 1, '-');
  return text;
}

std::string new_member_id(Shard& shard, const Join& join) {
  const std::string_view prefix =
      join.request.group_instance_id ? *join.request.group_instance_id : join.caller.client_id;
  return std::string(prefix) + "-" + uuid_text(base::Uuid::random(shard.chance));
}

bool accepts(const ClassicGroup& group, std::string_view member_id, std::int32_t size_max) {
  const auto limit = static_cast<std::size_t>(size_max);
  const Member* member = group.find(member_id);
  switch (group.state()) {
    case GroupState::kEmpty:
      return true;
    case GroupState::kPreparingRebalance:
      // By who has joined: if the limit was lowered, the last to join again are out.
      return (member != nullptr && member->join) || group.waiting_for_join() < limit;
    case GroupState::kCompletingRebalance:
    case GroupState::kStable:
      return member != nullptr || group.members().size() < limit;
  }
  return false;
}

void wait_for_join(Step& step, ClassicGroup& group, Member& member, const Join& join) {
  // Its client has given up on the request before; whoever still reads there shall join again.
  if (const auto before = group.wait_for_join(member, join.waiting())) {
    refuse_join(step, *before, member.id, ErrorCode::kRebalanceInProgress);
  }
}

void add_member(Shard& shard, Step& step, ClassicGroup& group, const Join& join,
                const std::string& member_id) {
  Member fresh;
  fresh.id = member_id;
  fresh.instance_id = join.request.group_instance_id;
  fresh.client_id = join.caller.client_id;
  fresh.client_host = join.caller.client_host;
  fresh.rebalance_timeout = join.rebalance_timeout();
  fresh.session_timeout = join.request.session_timeout_ms;
  fresh.protocols = protocols_of(join.request);
  fresh.charge = join.charge();
  fresh.is_new = true;
  if (group.is(GroupState::kPreparingRebalance) && group.initial_rebalance()) {
    group.member_added_meanwhile = true;
  }
  Member& member = group.add(std::move(fresh), join.request.protocol_type);
  wait_for_join(step, group, member, join);
  // It has no id to send heartbeats with. If its client is gone, the JoinGroup must end some day.
  group.set_session_end(member, step.moment.now + kNewMemberJoinTimeout);
  rebalance(shard, step, group, join.reason(member_id + " is new"));
}

void update_member(Step& step, ClassicGroup& group, Member& member, const Join& join) {
  group.set_protocols(member, protocols_of(join.request));
  member.charge = join.charge();
  member.rebalance_timeout = join.rebalance_timeout();
  member.session_timeout = join.request.session_timeout_ms;
  wait_for_join(step, group, member, join);
}

void update_and_rebalance(Shard& shard, Step& step, ClassicGroup& group, Member& member,
                          const Join& join) {
  update_member(step, group, member, join);
  rebalance(shard, step, group, join.reason(member.id + " joins again"));
}

// The member keeps its assignment if the group keeps its protocol: only its new id is stored.
void keep_assignment(const Shard& shard, Step& step, ClassicGroup& group,
                     StaticMemberReplaced replaced) {
  step.records.push_back(GroupRecord{
      .group = group.id(), .value = metadata_of(shard, step, group, [](const Member& member) {
                             return member.assignment;
                           })});
  step.sequels.push_back(std::move(replaced));
}

void replace_static_member(Shard& shard, Step& step, ClassicGroup& group, const Join& join,
                           const std::string& new_id) {
  const std::string old_id = *group.static_member(*join.request.group_instance_id);
  Member& old = *group.find(old_id);
  StaticMemberReplaced replaced{.group = group.id(),
                                .generation = group.generation(),
                                .old_id = old_id,
                                .new_id = new_id,
                                .old_leader = group.leader().value_or(""),
                                .old_protocols = old.protocols,
                                .old_rebalance_timeout = old.rebalance_timeout,
                                .old_session_timeout = old.session_timeout};
  // A second instance with the same id: the first one is out.
  if (const auto waiting = group.take_join(old)) {
    refuse_join(step, *waiting, old_id, ErrorCode::kFencedInstanceId);
  }
  if (const auto waiting = std::exchange(old.sync, std::nullopt)) {
    refuse_sync(step, *waiting, ErrorCode::kFencedInstanceId);
  }
  Member& member = group.rename(old_id, new_id);
  member.is_new = false;
  member.doubted = false;
  restart_session(step, group, member);
  update_member(step, group, member, join);
  const std::string reason = join.reason(new_id + " takes the place of " + old_id);
  switch (group.state()) {
    case GroupState::kStable:
      if (group.select_protocol() == group.protocol()) {
        return keep_assignment(shard, step, group, std::move(replaced));
      }
      return prepare_rebalance(shard, step, group, reason);
    case GroupState::kCompletingRebalance:
      // The leader assigns to the old id, if it has not yet done so.
      return prepare_rebalance(shard, step, group, reason);
    case GroupState::kPreparingRebalance:
    case GroupState::kEmpty:
      return complete_join_if_all_joined(shard, step, group);
  }
}

void join_new_member(Shard& shard, Step& step, ClassicGroup& group, const Join& join) {
  const wire::JoinGroupRequest& request = join.request;
  if (!group.supports(request.protocol_type, protocols_of(request))) {
    return refuse_join(step, join.waiting(), "", ErrorCode::kInconsistentGroupProtocol);
  }
  const std::string member_id = new_member_id(shard, join);
  if (request.group_instance_id) {
    if (group.static_member(*request.group_instance_id) != nullptr) {
      return replace_static_member(shard, step, group, join, member_id);
    }
  } else if (join.caller.version >= kMemberIdRequiredVersion) {
    if (group.pending() >= kPendingMembersMax) {
      return refuse_join(step, join.waiting(), "", ErrorCode::kCoordinatorNotAvailable);
    }
    group.add_pending(member_id, step.moment.now + request.session_timeout_ms,
                      std::make_shared<const MemoryCharge>(
                          join.member_bytes, kPendingMemberOverheadBytes + member_id.size()));
    return refuse_join(step, join.waiting(), member_id, ErrorCode::kMemberIdRequired);
  }
  add_member(shard, step, group, join, member_id);
}

void join_existing_member(Shard& shard, Step& step, ClassicGroup& group, const Join& join) {
  const wire::JoinGroupRequest& request = join.request;
  const std::vector<Protocol> protocols = protocols_of(request);
  const auto refuse = [&](ErrorCode error) {
    refuse_join(step, join.waiting(), request.member_id, error);
  };
  if (!group.supports(request.protocol_type, protocols)) {
    return refuse(ErrorCode::kInconsistentGroupProtocol);
  }
  if (group.is_pending(request.member_id)) {
    // Only dynamic members get their id first.
    if (request.group_instance_id) return refuse(ErrorCode::kUnknownServerError);
    return add_member(shard, step, group, join, request.member_id);
  }
  const ErrorCode error = group.check_member(request.member_id, request.group_instance_id);
  if (error != ErrorCode::kNone) return refuse(error);

  Member& member = *group.find(request.member_id);
  const bool leader = group.is_leader(member.id);
  const bool same = member.protocols == protocols;
  const bool completing = group.is(GroupState::kCompletingRebalance);
  // With nothing new it lost our answer, or wants to know its generation. But a leader that joins
  // again in a stable group asks for a rebalance: the topics may have changed.
  if (same && (completing || (group.is(GroupState::kStable) && !leader))) {
    return step.answer(join.waiting(), joined(group, member, completing && leader));
  }
  update_and_rebalance(shard, step, group, member, join);
}

ErrorCode check_join(const Shard& shard, const Join& join) {
  const wire::JoinGroupRequest& request = join.request;
  if (request.group_id.empty()) return ErrorCode::kInvalidGroupId;
  if (request.session_timeout_ms < shard.settings.session_timeout_min ||
      request.session_timeout_ms > shard.settings.session_timeout_max) {
    return ErrorCode::kInvalidSessionTimeout;
  }
  // The member id must fit a string of the wire.
  const std::size_t prefix =
      std::max(join.caller.client_id.size(), request.group_instance_id.value_or("").size());
  if (prefix + 1 + kUuidBytes > wire::kStringBytesMax) return ErrorCode::kInvalidRequest;
  return ErrorCode::kNone;
}

// The group with its soft state; a new one when there is none in the log either.
ClassicGroup& open_group(Shard& shard, const Step& step, const base::GroupId& id,
                         const StoredGroup* stored) {
  if (ClassicGroup* group = shard.live.find(id)) return *group;
  if (stored != nullptr && stored->metadata != nullptr) {
    return shard.live.add(ClassicGroup(id, *stored->metadata));
  }
  return shard.live.add(ClassicGroup(id, step.moment.wall));
}

bool has_room(Shard& shard, const Join& join) {
  const wire::JoinGroupRequest& request = join.request;
  const bool exists = shard.durable.entry(request.group_id) != nullptr;
  if (join.bytes() + request.group_id.view().size() <= join.caller.bytes_left_to_join(exists)) {
    return true;
  }
  ClassicGroup* group = shard.live.find(request.group_id);
  if (group == nullptr) return false;
  const auto& instance = request.group_instance_id;
  const std::string* holder = instance ? group->static_member(*instance) : nullptr;
  const Member* member = group->find(holder == nullptr ? request.member_id : *holder);
  if (member == nullptr) return false;
  // The log has only the protocol that the group chose, of the few that a client offers.
  constexpr std::size_t kProtocolsOfLoadedMember = 4;
  std::size_t had = kMemberOverheadBytes + kMemberBytesAlways;
  if (member->charge != nullptr) {
    had = std::max(had, member->charge->bytes());
  } else if (!member->protocols.empty()) {
    had += kProtocolsOfLoadedMember * member->protocols.front().metadata.size();
  }
  return join.bytes() <= had + join.caller.bytes_left_for_members();
}

}  // namespace

void join_group(Shard& shard, Step& step, const Caller& caller,
                const wire::JoinGroupRequest& request) {
  const Join join{.caller = caller, .request = request, .member_bytes = shard.member_bytes};
  if (const ErrorCode error = check_join(shard, join); error != ErrorCode::kNone) {
    return refuse_join(step, join.waiting(), request.member_id, error);
  }
  const ConsumerGroup* consumers = consumer_group(shard, request.group_id);
  if (consumers != nullptr && !consumers->members().empty()) {
    return join_consumer_group(shard, step, caller, request, new_member_id(shard, join));
  }
  // An empty consumer or streams group makes way, and leaves its offsets to the classic one.
  const StreamsGroup* streams = streams_group(shard, request.group_id);
  const bool makes_way = consumers != nullptr || (streams != nullptr && streams->members().empty());
  const StoredGroup* stored = makes_way ? nullptr : shard.durable.group(request.group_id);
  if (stored != nullptr && stored->type != GroupType::kClassic) {
    return refuse_join(step, join.waiting(), "", ErrorCode::kInconsistentGroupProtocol);
  }
  if (stored == nullptr && !request.member_id.empty()) {
    return refuse_join(step, join.waiting(), request.member_id, ErrorCode::kUnknownMemberId);
  }
  if (stored == nullptr && !makes_way && caller.groups_full) {
    step.group_refused = true;
    return refuse_join(step, join.waiting(), "", ErrorCode::kCoordinatorNotAvailable);
  }
  if (!has_room(shard, join)) {
    step.group_refused = true;
    return refuse_join(step, join.waiting(), request.member_id,
                       ErrorCode::kCoordinatorNotAvailable);
  }
  if (makes_way) delete_group(shard, step, request.group_id);
  ClassicGroup& group = open_group(shard, step, request.group_id, stored);
  if (!accepts(group, request.member_id, shard.settings.group_size_max)) {
    remove_member(step, group, request.member_id);
    group.remove_pending(request.member_id);
    refuse_join(step, join.waiting(), "", ErrorCode::kGroupMaxSizeReached);
  } else if (request.member_id.empty()) {
    join_new_member(shard, step, group, join);
  } else {
    join_existing_member(shard, step, group, join);
  }
  if (stored == nullptr) {
    // Without a record the group would be unknown to the next coordinator, and to ListGroups.
    wire::GroupMetadataValue empty;
    empty.protocol.reset();
    empty.leader.reset();
    empty.current_state_timestamp = group.state_since();
    step.records.push_back(
        GroupRecord{.group = group.id(),
                    .value = std::make_shared<const wire::GroupMetadataValue>(std::move(empty))});
    step.sequels.push_back(GroupCreated{.group = group.id()});
    answer_when_known(shard, step, group.id());
  }
}

}  // namespace moldau::coord
