#include "client/group_member.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/result.h"
#include "client/attempts.h"
#include "client/internal/coordinator_link.h"
#include "rt/sleep.h"
#include "wire/consumer_protocol_assignment.h"
#include "wire/heartbeat_request.h"
#include "wire/heartbeat_response.h"
#include "wire/join_group_request.h"
#include "wire/leave_group_request.h"
#include "wire/leave_group_response.h"
#include "wire/offset_commit_request.h"
#include "wire/offset_commit_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"
#include "wire/reader.h"
#include "wire/sync_group_request.h"
#include "wire/sync_group_response.h"
#include "wire/topic_entry.h"
#include "wire/writer.h"

namespace moldau::client {
namespace {

using wire::ErrorCode;

constexpr std::string_view kProtocolType = "consumer";
// Topics go by id in later versions of OffsetCommit, and in lists of groups in those of
// OffsetFetch.
constexpr std::int16_t kCommitVersionMax = 9;
constexpr std::int16_t kFetchVersionMax = 7;
// Several members leave at once in later versions of LeaveGroup.
constexpr std::int16_t kLeaveVersionMax = 2;
// The coordinator answers a JoinGroup so much after the rebalance timeout, at the latest.
constexpr base::Duration kJoinAnswerDelayMax = std::chrono::seconds(5);

std::string_view protocol_of(Rebalancing rebalancing) {
  return rebalancing == Rebalancing::kEager ? "range" : "cooperative-sticky";
}

// What clients tell each other through the coordinator begins with its version.
template <class Message>
base::SharedBytes embed(const Message& message) {
  wire::Writer out;
  out.i16(Message::kStableVersion);
  encode(message, Message::kStableVersion, out);
  const auto bytes = out.finish();
  ASSERT(bytes.has_value());  // Names and numbers of ours.
  return bytes->flatten();
}

// Later versions only add fields.
template <class Message>
ClientResult<Message> extract(const base::SharedBytes& bytes) {
  Message message;
  if (bytes.empty()) return message;
  wire::Reader in(bytes);
  const std::int16_t version = std::min(in.i16(), Message::kMaxVersion);
  if (!in.ok() || version < 0 || !decode(message, version, in)) {
    return fail(ClientErrorKind::kMalformed,
                "a member of the group sent a " + std::string(Message::kName) +
                    " that cannot be read; do all members use the same assignor?");
  }
  return message;
}

template <class Topic>
std::vector<Topic> by_topic(const std::vector<base::TopicPartition>& partitions) {
  std::map<base::TopicName, std::vector<base::PartitionIndex>> sorted;
  for (const auto& one : partitions) sorted[one.topic].push_back(one.partition);
  std::vector<Topic> topics;
  for (auto& [name, indexes] : sorted) {
    topics.push_back({.topic = name, .partitions = std::move(indexes)});
  }
  return topics;
}

std::vector<base::TopicPartition> partitions_of(const wire::ConsumerProtocolAssignment& message) {
  std::vector<base::TopicPartition> partitions;
  for (const auto& topic : message.assigned_partitions) {
    for (const base::PartitionIndex partition : topic.partitions) {
      partitions.push_back({.topic = topic.topic, .partition = partition});
    }
  }
  std::ranges::sort(partitions);
  return partitions;
}

wire::OffsetCommitRequest commit_request(std::vector<GroupOffset> offsets) {
  wire::OffsetCommitRequest request;
  std::ranges::sort(offsets, {}, &GroupOffset::partition);
  for (GroupOffset& one : offsets) {
    auto& partition =
        wire::entry_of_topic(request.topics, one.partition.topic).partitions.emplace_back();
    partition.partition_index = one.partition.partition;
    partition.committed_offset = one.offset;
    partition.committed_metadata = std::move(one.metadata);
  }
  return request;
}

// The error concerns the member's standing, not the cluster's health: it joins again at once.
bool concerns_membership(const ClientError& error) {
  return error.kind == ClientErrorKind::kBroker && (error.code == ErrorCode::kRebalanceInProgress ||
                                                    error.code == ErrorCode::kUnknownMemberId ||
                                                    error.code == ErrorCode::kIllegalGeneration ||
                                                    error.code == ErrorCode::kMemberIdRequired);
}

bool is_complete(const GroupAssignment& assignment, const PartitionCounts& topics) {
  std::size_t missing = 0;
  for (const auto& [name, count] : topics) missing += static_cast<std::size_t>(count);
  for (const auto& [member, partitions] : assignment) missing -= partitions.size();
  return missing == 0;
}

}  // namespace

GroupMember::GroupMember(Cluster& cluster, GroupMemberOptions options)
    : loop_(&cluster.loop()),
      cluster_(&cluster),
      options_(std::move(options)),
      joins_(std::make_unique<internal::CoordinatorLink>(
          cluster, options_.group, options_.rebalance_timeout + kJoinAnswerDelayMax)),
      calls_(std::make_unique<internal::CoordinatorLink>(
          cluster, options_.group, cluster.options().channel.request_timeout)),
      scope_(*loop_) {}

GroupMember::~GroupMember() = default;

ClientError GroupMember::refused(std::string_view what, ErrorCode code) const {
  return {.kind = ClientErrorKind::kBroker,
          .code = code,
          .message = "group " + options_.group.value() + " refused " + std::string(what) + ": " +
                     wire::to_string(code)};
}

// --- The member's place -------------------------------------------------------------------------

void GroupMember::lose_place() {
  generation_ = -1;
  partitions_.clear();
  must_join_ = true;
}

void GroupMember::take(ErrorCode code) {
  switch (code) {
    case ErrorCode::kRebalanceInProgress:
      must_join_ = true;
      break;
    case ErrorCode::kNotCoordinator:
    case ErrorCode::kCoordinatorNotAvailable:
      joins_->forget();
      calls_->forget();
      break;
    case ErrorCode::kIllegalGeneration:
      lose_place();
      break;
    case ErrorCode::kUnknownMemberId:
      member_id_.clear();
      lose_place();
      break;
    case ErrorCode::kFencedInstanceId:
      fenced_by_ = refused("this member", code);
      fenced_by_->message += "; another process has the group.instance.id " +
                             options_.instance_id.value_or("") + ": give each its own";
      lose_place();
      break;
    default:
      break;
  }
}

rt::Task<> GroupMember::keep_place() {
  while (co_await rt::sleep_for(*loop_, options_.heartbeat_interval, scope_.token())) {
    if (generation_ < 0 || stage_ == Stage::kJoining) continue;
    // A static member that died before it joined again has left nothing to give up to the one that
    // comes in its place: nobody else sees that partitions have no owner.
    if (handed_over_by_.has_value() && loop_->now() >= *handed_over_by_) must_join_ = true;
    const std::int32_t generation = generation_;
    wire::HeartbeatRequest request;
    request.group_id = options_.group;
    request.generation_id = generation;
    request.member_id = member_id_;
    request.group_instance_id = options_.instance_id;
    const auto answer = co_await calls_->call<wire::HeartbeatResponse>(std::move(request));
    // Without an answer the next one asks anew; one about an older generation says nothing.
    const bool outdated = generation != generation_ || stage_ == Stage::kJoining;
    if (answer && !outdated) take(answer->error_code);
  }
}

// The leader assigns again when its topics have other partitions than it knew of.
rt::Task<> GroupMember::watch_topics() {
  const base::Duration interval = cluster_->options().metadata_max_age;
  while (co_await rt::sleep_for(*loop_, interval, scope_.token())) {
    const PartitionCounts known = assigned_topics_;
    for (const auto& [name, count] : known) {
      const auto info = co_await cluster_->topic(name);
      const bool other = info && static_cast<std::int32_t>(info->partitions.size()) != count;
      if (other && known == assigned_topics_) must_join_ = true;
    }
  }
}

// --- Joining ------------------------------------------------------------------------------------

rt::Task<ClientResult<void>> GroupMember::join(rt::StopToken token) {
  const rt::OnStop stops(token, [&joins = *joins_] { joins.stop(); });
  if (scope_.size() == 0) {
    scope_.spawn(keep_place());
    scope_.spawn(watch_topics());
  }
  Attempts attempts(*cluster_);
  while (!fenced_by_) {
    const ClientResult<void> joined = attempts.track(co_await join_once());
    if (joined) co_return joined;
    if (token.stop_requested()) co_return std::unexpected(Cluster::stopped());
    const ClientError& error = joined.error();
    if (error.kind == ClientErrorKind::kBroker) take(error.code);
    if (concerns_membership(error)) {
      attempts.renew_deadline();
    } else if (!fenced_by_) {
      const bool again = Cluster::worth_retrying(error) && !scope_.stop_requested();
      if (!again || !co_await attempts.pause()) co_return joined;
    }
  }
  co_return std::unexpected(*fenced_by_);
}

rt::Task<ClientResult<void>> GroupMember::join_once() {
  if (options_.rebalancing == Rebalancing::kEager) partitions_.clear();
  stage_ = Stage::kJoining;
  wire::JoinGroupResponse joined = CO_TRY(co_await ask_to_join());
  if (joined.error_code == ErrorCode::kMemberIdRequired) member_id_ = joined.member_id;
  if (joined.error_code != ErrorCode::kNone) {
    co_return std::unexpected(refused("a JoinGroup", joined.error_code));
  }
  member_id_ = joined.member_id;
  generation_ = joined.generation_id;
  stage_ = Stage::kSyncing;
  GroupAssignment assignment;
  const bool leads = joined.leader == joined.member_id;
  assigned_topics_.clear();
  handed_over_by_.reset();
  if (leads) assignment = CO_TRY(co_await assign(joined));
  // A leader that came back in time: the assignment stands (KIP-814). Whether it was complete only
  // the process before knew.
  if (joined.skip_assignment) assignment.clear();
  const bool hands_over = leads && options_.rebalancing == Rebalancing::kCooperative;
  if (hands_over && !is_complete(assignment, assigned_topics_)) {
    handed_over_by_ = loop_->now() + options_.session_timeout;
  }
  co_return co_await sync(std::move(joined), std::move(assignment));
}

base::SharedBytes GroupMember::subscription() const {
  wire::ConsumerProtocolSubscription message;
  message.topics = options_.topics;
  message.owned_partitions =
      by_topic<wire::ConsumerProtocolSubscription::TopicPartition>(partitions_);
  message.generation_id = generation_;
  return embed(message);
}

rt::Task<ClientResult<wire::JoinGroupResponse>> GroupMember::ask_to_join() {
  wire::JoinGroupRequest request;
  request.group_id = options_.group;
  request.session_timeout_ms = options_.session_timeout;
  request.rebalance_timeout_ms = options_.rebalance_timeout;
  request.member_id = member_id_;
  request.group_instance_id = options_.instance_id;
  request.protocol_type = kProtocolType;
  auto& protocol = request.protocols.emplace_back();
  protocol.name = protocol_of(options_.rebalancing);
  protocol.metadata = subscription();
  co_return co_await joins_->call<wire::JoinGroupResponse>(std::move(request));
}

rt::Task<ClientResult<GroupAssignment>> GroupMember::assign(wire::JoinGroupResponse joined) {
  std::vector<Subscriber> members;
  for (const auto& member : joined.members) {
    auto subscribed = CO_TRY(extract<wire::ConsumerProtocolSubscription>(member.metadata));
    for (const base::TopicName& topic : subscribed.topics) assigned_topics_[topic] = 0;
    members.push_back({.member_id = member.member_id,
                       .instance_id = member.group_instance_id,
                       .subscription = std::move(subscribed)});
  }
  PartitionCounts topics = assigned_topics_;
  for (auto& [name, count] : topics) {
    const auto info = co_await cluster_->topic(name);
    const bool missing = !info && info.error().code == ErrorCode::kUnknownTopicOrPartition;
    if (!info && !missing) co_return std::unexpected(info.error());
    if (info) count = static_cast<std::int32_t>(info->partitions.size());
  }
  assigned_topics_ = topics;
  co_return options_.rebalancing == Rebalancing::kEager
      ? assign_ranges(std::move(members), topics)
      : assign_cooperatively(std::move(members), topics);
}

rt::Task<ClientResult<void>> GroupMember::sync(wire::JoinGroupResponse joined,
                                               GroupAssignment assignment) {
  wire::SyncGroupRequest request;
  request.group_id = options_.group;
  request.generation_id = joined.generation_id;
  request.member_id = joined.member_id;
  request.group_instance_id = options_.instance_id;
  request.protocol_type = joined.protocol_type;
  request.protocol_name = joined.protocol_name;
  for (const auto& [member, partitions] : assignment) {
    wire::ConsumerProtocolAssignment message;
    message.assigned_partitions =
        by_topic<wire::ConsumerProtocolAssignment::TopicPartition>(partitions);
    request.assignments.push_back(
        {.member_id = member, .assignment = embed(message), .unknown_tags = {}});
  }
  const auto synced = CO_TRY(co_await joins_->call<wire::SyncGroupResponse>(std::move(request)));
  if (synced.error_code != ErrorCode::kNone) {
    co_return std::unexpected(refused("a SyncGroup", synced.error_code));
  }
  const auto own =
      partitions_of(CO_TRY(extract<wire::ConsumerProtocolAssignment>(synced.assignment)));
  // A heartbeat may have learned meanwhile that the place is lost.
  if (generation_ != joined.generation_id) {
    co_return std::unexpected(refused("a SyncGroup", ErrorCode::kIllegalGeneration));
  }
  // Who gives something up joins again, so that somebody else gets it.
  must_join_ = !std::ranges::includes(own, partitions_);
  added_.clear();
  std::ranges::set_difference(own, partitions_, std::back_inserter(added_));
  partitions_ = own;
  stage_ = Stage::kSettled;
  co_return {};
}

// --- Offsets ------------------------------------------------------------------------------------

rt::Task<ClientResult<void>> GroupMember::commit(std::vector<GroupOffset> offsets) {
  // Without a generation the group would take it for an administrator's.
  if (generation_ < 0) co_return std::unexpected(refused("a commit", ErrorCode::kUnknownMemberId));
  if (stage_ != Stage::kSettled) {
    co_return std::unexpected(refused("a commit", ErrorCode::kRebalanceInProgress));
  }
  const std::int32_t generation = generation_;
  wire::OffsetCommitRequest request = commit_request(std::move(offsets));
  request.group_id = options_.group;
  request.generation_id_or_member_epoch = generation;
  request.member_id = member_id_;
  request.group_instance_id = options_.instance_id;
  const auto answer = CO_TRY(
      co_await calls_->call<wire::OffsetCommitResponse>(std::move(request), kCommitVersionMax));
  for (const auto& topic : answer.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == ErrorCode::kNone) continue;
      if (generation == generation_ && stage_ == Stage::kSettled) take(partition.error_code);
      co_return std::unexpected(refused("a commit", partition.error_code));
    }
  }
  co_return {};
}

rt::Task<ClientResult<std::vector<GroupOffset>>> GroupMember::committed(
    std::vector<base::TopicPartition> partitions) {
  for (Attempts attempts(*cluster_);;) {
    auto answer = attempts.track(co_await ask_committed(partitions));
    if (answer || !Cluster::worth_retrying(answer.error())) co_return answer;
    if (answer.error().code == ErrorCode::kNotCoordinator) calls_->forget();
    if (!co_await attempts.pause()) co_return answer;
  }
}

rt::Task<ClientResult<std::vector<GroupOffset>>> GroupMember::ask_committed(
    std::vector<base::TopicPartition> partitions) {
  wire::OffsetFetchRequest request;
  request.group_id = options_.group;
  request.require_stable = true;
  for (const auto& one : partitions) {
    auto& topic = request.topics->emplace_back();
    topic.name = one.topic;
    topic.partition_indexes = {one.partition};
  }
  const auto answer = CO_TRY(
      co_await calls_->call<wire::OffsetFetchResponse>(std::move(request), kFetchVersionMax));
  if (answer.error_code != ErrorCode::kNone) {
    co_return std::unexpected(refused("to tell its offsets", answer.error_code));
  }
  std::map<base::TopicPartition, GroupOffset> said;
  for (const auto& topic : answer.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != ErrorCode::kNone) {
        co_return std::unexpected(refused("to tell its offsets", partition.error_code));
      }
      const base::TopicPartition id{.topic = topic.name, .partition = partition.partition_index};
      said[id] = {.partition = id,
                  .offset = partition.committed_offset,
                  .metadata = partition.metadata.value_or("")};
    }
  }
  std::vector<GroupOffset> offsets;
  for (const auto& one : partitions) {
    const auto found = said.find(one);
    offsets.push_back(found == said.end() ? GroupOffset{.partition = one, .metadata = {}}
                                          : found->second);
  }
  co_return offsets;
}

// --- Leaving ------------------------------------------------------------------------------------

rt::Task<ClientResult<void>> GroupMember::leave() {
  const std::string member_id = std::exchange(member_id_, {});
  lose_place();
  if (options_.instance_id || member_id.empty()) co_return {};
  wire::LeaveGroupRequest request;
  request.group_id = options_.group;
  request.member_id = member_id;
  const auto answer =
      CO_TRY(co_await calls_->call<wire::LeaveGroupResponse>(std::move(request), kLeaveVersionMax));
  if (answer.error_code != ErrorCode::kNone) {
    co_return std::unexpected(refused("to let its member go", answer.error_code));
  }
  co_return {};
}

rt::Task<> GroupMember::close() {
  scope_.stop();
  co_await joins_->close();
  co_await calls_->close();
  co_await scope_.join();
}

}  // namespace moldau::client
