// Converts groups between the classic and the consumer protocol.
#include "coord/internal/conversion.h"

#include <algorithm>
#include <expected>
#include <set>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "coord/internal/groups.h"
#include "coord/internal/rebalance.h"
#include "coord/internal/shard.h"
#include "coord/internal/target.h"
#include "wire/consumer_protocol_assignment.h"
#include "wire/topic_entry.h"

namespace moldau::coord {
namespace {

// A later version begins as the last one that we know.
template <class Message>
std::optional<Message> read_embedded(const base::SharedBytes& bytes) {
  constexpr std::size_t kEmbeddedBytesMax = std::size_t{8} << 20;  // decoded
  wire::Reader in(bytes, kEmbeddedBytesMax);
  const std::int16_t version = in.i16();
  Message message;
  if (!in.ok() || version < 0 || !decode(message, std::min(version, Message::kMaxVersion), in)) {
    return std::nullopt;
  }
  return message;
}

template <class Topic>
Places places_by_name(const std::vector<Topic>& topics, const metadata::Image& image) {
  Places places;
  for (const Topic& named : topics) {
    const metadata::Topic* topic = image.topic(named.topic.view());
    if (topic == nullptr) continue;
    for (const base::PartitionIndex partition : named.partitions) {
      places.push_back({.topic_id = topic->id, .partition = partition});
    }
  }
  normalize(places);
  return places;
}

struct Upgraded {
  std::string id;
  Subscription subscription;
  Places assigned;
  Places owned;  // when it last joined
};

// The error is the end of the sentence "cannot upgrade because".
std::expected<Upgraded, std::string_view> upgraded(const ClassicGroup& group, const Member& member,
                                                   const metadata::Image& image) {
  constexpr std::string_view kMalformed = "the embedded consumer protocol is malformed.";
  Upgraded result{.id = member.id, .subscription = no_subscription(), .assigned = {}, .owned = {}};
  if (!member.assignment.empty()) {
    const auto assignment = read_embedded<wire::ConsumerProtocolAssignment>(member.assignment);
    if (!assignment) return std::unexpected(kMalformed);
    if (assignment->user_data && !assignment->user_data->empty()) {
      return std::unexpected(
          "an unsupported custom assignor is in use. Please refer to the documentation or switch "
          "to a default assignor before re-attempting the upgrade.");
    }
    result.assigned = places_by_name(assignment->assigned_partitions, image);
  }
  base::SharedBytes metadata = member.metadata(group.protocol().value_or(""));
  if (metadata.empty() && !member.protocols.empty()) metadata = member.protocols.front().metadata;
  const auto said = read_classic_subscription(metadata);
  if (!said) return std::unexpected(kMalformed);
  result.owned = owned_places(*said, image);
  Subscription& subscription = result.subscription;
  subscription.instance_id = member.instance_id;
  subscription.rack_id = said->rack_id;
  subscription.client_id = member.client_id;
  subscription.client_host = member.client_host;
  subscription.subscribed_topic_names = said->topics;
  normalize(subscription.subscribed_topic_names);
  subscription.rebalance_timeout_ms = member.rebalance_timeout;
  auto& classic = subscription.classic_member_metadata.emplace();
  classic.session_timeout_ms = member.session_timeout;
  for (const Protocol& protocol : member.protocols) {
    classic.supported_protocols.push_back(
        {.name = protocol.name, .metadata = protocol.metadata, .unknown_tags = {}});
  }
  return result;
}

std::expected<std::vector<Upgraded>, std::string_view> upgraded_members(const Shard& shard,
                                                                        const ClassicGroup& group) {
  const ConsumerSettings& settings = shard.settings.consumers;
  if (!settings.upgrades) return std::unexpected("online upgrade is disabled.");
  if (group.protocol_type() != kConsumerProtocolType) {
    return std::unexpected("the group does not use the consumer embedded protocol.");
  }
  if (group.members().size() > static_cast<std::size_t>(settings.size_max)) {
    return std::unexpected("the group size exceeds the consumer group maximum size.");
  }
  std::vector<Upgraded> members;
  for (const auto& [id, member] : group.members()) {
    auto one = upgraded(group, member, *shard.image);
    if (!one) return std::unexpected(one.error());
    members.push_back(std::move(*one));
  }
  return members;
}

// In the middle of a rebalance a cooperative member still reads partitions that no assignment
// names. They stay its own until it joins again, so that no newcomer gets them too.
void write_upgraded(ConsumerStep& turn, std::vector<Upgraded> members, std::int32_t generation) {
  std::set<base::TopicIdPartition> taken;
  for (const Upgraded& member : members)
    taken.insert(member.assigned.begin(), member.assigned.end());
  for (Upgraded& member : members) {
    Places held = member.assigned;
    for (const base::TopicIdPartition& place : member.owned) {
      if (taken.insert(place).second) held.push_back(place);
    }
    normalize(held);
    turn.write(member.id, to_stored(std::move(member.subscription)));
    turn.write(member.id, to_stored(held));
    turn.write(member.id, to_stored(CurrentAssignment{.epoch = generation,
                                                      .previous_epoch = generation,
                                                      .state = MemberState::kStable,
                                                      .assigned = holdings_of(held, generation),
                                                      .revoking = {}}));
  }
}

// The first choice of the first member that all know; null when there is none.
const std::string* common_protocol(const ConsumerGroup& group) {
  for (const auto& protocol : group.members().begin()->second.classic()->supported_protocols) {
    if (group.all_classic_members_know(protocol.name)) return &protocol.name;
  }
  return nullptr;
}

ClassicGroup downgraded(const ConsumerStep& turn) {
  const ConsumerGroup& from = turn.group();
  wire::GroupMetadataValue value;
  value.protocol_type = kConsumerProtocolType;
  value.generation = from.epoch();
  value.protocol = *common_protocol(from);
  value.leader = from.members().begin()->first;
  value.current_state_timestamp = turn.step().moment.wall;
  for (const auto& [id, member] : from.members()) {
    const Subscription& subscription = member.subscription();
    auto& to = value.members.emplace_back();
    to.member_id = id;
    to.group_instance_id = subscription.instance_id;
    to.client_id = subscription.client_id;
    to.client_host = subscription.client_host;
    to.rebalance_timeout = subscription.rebalance_timeout_ms;
    to.session_timeout = member.classic()->session_timeout_ms;
    to.assignment = classic_assignment(member, *turn.shard().image);
    for (const auto& protocol : member.classic()->supported_protocols) {
      if (protocol.name == value.protocol) to.subscription = protocol.metadata;
    }
  }
  // A record names one protocol; the members know more.
  ClassicGroup group(turn.id(), value);
  for (auto& [id, member] : group.members()) {
    std::vector<Protocol> protocols;
    for (const auto& protocol : from.find(id)->classic()->supported_protocols) {
      protocols.push_back({.name = protocol.name, .metadata = protocol.metadata});
    }
    group.set_protocols(member, std::move(protocols));
  }
  return group;
}

}  // namespace

std::optional<GroupError> upgrade(ConsumerStep& turn, const Caller& caller) {
  Shard& shard = turn.shard();
  Step& step = turn.step();
  ClassicGroup& classic = *shard.live.find(turn.id());
  // Four bytes of a classic assignment may be a partition.
  std::size_t assigned = 0;
  for (const auto& [member_id, member] : classic.members()) assigned += member.assignment.size();
  if (assigned / sizeof(std::int32_t) * kPlaceBytes > caller.bytes_left_for_members()) {
    step.group_refused = true;
    return groups_lack_memory();
  }
  auto members = upgraded_members(shard, classic);
  if (!members) {
    return GroupError{.code = wire::ErrorCode::kGroupIdNotFound,
                      .message = "Cannot upgrade classic group " + turn.id().value() +
                                 " to consumer group because " + std::string(members.error())};
  }
  refuse_all(step, classic, wire::ErrorCode::kRebalanceInProgress);
  const std::int32_t generation = std::max(classic.generation(), 0);
  const bool stable = classic.is(GroupState::kStable);
  delete_group(shard, step, turn.id());
  write_upgraded(turn, std::move(*members), generation);
  GroupEpoch epoch;
  epoch.epoch = generation;
  // Without a hash the topics count as changed, so a rebalance that was under way is made anew.
  if (stable) epoch.metadata_hash = hash_topics(turn.group(), *shard.image);
  TargetEpoch target;
  target.assignment_epoch = generation;
  turn.write({}, to_stored(std::move(epoch)));
  turn.write({}, to_stored(std::move(target)));
  turn.watch_members();
  step.notes.push_back("group " + turn.id().value() + " changes to the consumer protocol");
  return std::nullopt;
}

bool may_downgrade(const ConsumerStep& turn) {
  const ConsumerGroup& group = turn.group();
  const GroupSettings& settings = turn.shard().settings;
  const std::size_t size = group.members().size();
  return settings.consumers.downgrades && size > 0 && group.classic_members() == size &&
         size <= static_cast<std::size_t>(settings.group_size_max) &&
         common_protocol(group) != nullptr;
}

void downgrade(ConsumerStep& turn, std::string_view reason) {
  Shard& shard = turn.shard();
  Step& step = turn.step();
  if (reason.empty() && turn.group().state() != ConsumerGroupState::kStable) {
    reason = "it changed to the classic protocol before its members had settled";
  }
  ClassicGroup& group = shard.live.add(downgraded(turn));
  forget_consumer_group(shard, step, turn.id());
  step.records.emplace_back(GroupRecord{
      .group = turn.id(), .value = metadata_of(shard, step, group, [](const Member& member) {
                            return member.assignment;
                          })});
  step.sequels.emplace_back(GroupCreated{.group = turn.id()});
  replay_so_far(shard, step);
  step.notes.push_back("group " + turn.id().value() + " changes to the classic protocol");
  for (auto& [id, member] : group.members()) restart_session(step, group, member);
  if (!reason.empty()) prepare_rebalance(shard, step, group, reason);
  shard.live.queue(turn.id());
}

std::optional<wire::ConsumerProtocolSubscription> read_classic_subscription(
    const base::SharedBytes& bytes) {
  return read_embedded<wire::ConsumerProtocolSubscription>(bytes);
}

Places owned_places(const wire::ConsumerProtocolSubscription& subscription,
                    const metadata::Image& image) {
  return places_by_name(subscription.owned_partitions, image);
}

base::SharedBytes classic_assignment(const ConsumerMember& member, const metadata::Image& image) {
  using Assignment = wire::ConsumerProtocolAssignment;
  Assignment assignment;
  auto& topics = assignment.assigned_partitions;
  for (const Holding& holding : member.current().assigned) {
    const metadata::Topic* topic = image.topic(holding.place.topic_id);
    if (topic == nullptr) continue;
    wire::entry_of_topic(topics, topic->name).partitions.push_back(holding.place.partition);
  }
  wire::Reader subscription(member.classic()->supported_protocols.front().metadata);
  const auto version = std::clamp<std::int16_t>(subscription.i16(), 0, Assignment::kMaxVersion);
  wire::Writer out;
  out.i16(version);
  encode(assignment, version, out);
  const auto written = out.finish();
  ASSERT(written.has_value());
  return written->flatten();
}

}  // namespace moldau::coord
