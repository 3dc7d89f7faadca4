// Keeps the indexes of a streams group in step with its records.
#include "coord/internal/streams_group.h"

#include <algorithm>
#include <variant>

#include "base/assert.h"
#include "coord/internal/consumer_group.h"
#include "coord/internal/memory.h"

namespace moldau::coord {
namespace {

// A topic of a topology: in the record, in the group's index and in the layout.
constexpr std::size_t kTopologyTopicBytes = 256;
constexpr std::size_t kSubtopologyBytes = 384;

std::size_t subtopology_id_bytes(const TaskCopies& copies) {
  std::size_t bytes = 0;
  const std::string* last = nullptr;
  for (const TaskCopy& copy : copies) {
    const std::string* id = copy.task.subtopology.get();
    if (last == nullptr || (id != last && *id != *last)) bytes += id->size();
    last = id;
  }
  return bytes;
}

// A target counts as held already, so that no limit can stand between a member and its target.
std::size_t streams_member_bytes(const std::string& id, const StreamsMember& member) {
  if (!member.stored_profile && !member.stored_target && !member.stored_held) return 0;
  const HeldTasks& held = member.held();
  const std::size_t copies =
      std::max(member.target().size(), held.assigned.size() + held.revoking.size());
  return kMemberOverheadBytes + 2 * id.size() + charged_bytes(member.profile()) +
         copies * kTaskCopyBytes + subtopology_id_bytes(member.target()) +
         subtopology_id_bytes(held.assigned) + subtopology_id_bytes(held.revoking);
}

void digest_copies(base::Fnv64& digest, const TaskCopies& copies) {
  digest.add(copies.size());
  for (const TaskCopy& copy : copies) {
    digest.add(static_cast<int>(copy.role));
    digest.add(*copy.task.subtopology);
    digest.add(copy.task.partition.value());
    digest.add(copy.since_epoch);
  }
}

}  // namespace

std::string_view to_string(StreamsGroupState state) {
  switch (state) {
    case StreamsGroupState::kEmpty:
      return "Empty";
    case StreamsGroupState::kNotReady:
      return "NotReady";
    case StreamsGroupState::kAssigning:
      return "Assigning";
    case StreamsGroupState::kReconciling:
      return "Reconciling";
    case StreamsGroupState::kStable:
      return "Stable";
  }
  UNREACHABLE();
}

const StreamsProfile& no_profile() {
  static const StreamsProfile kNothingSaid = [] {
    StreamsProfile nothing;
    nothing.instance_id.reset();
    nothing.rack_id.reset();
    nothing.topology_epoch = -1;
    return nothing;
  }();
  return kNothingSaid;
}

std::size_t charged_bytes(const StreamsProfile& profile) {
  std::size_t bytes = profile.client_id.size() + profile.process_id.size();
  if (profile.instance_id) bytes += 2 * profile.instance_id->size();
  if (profile.rack_id) bytes += profile.rack_id->size();
  if (profile.user_endpoint) bytes += profile.user_endpoint->host.size();
  for (const auto& tag : profile.client_tags) {
    bytes += sizeof(tag) + tag.key.size() + tag.value.size();
  }
  return bytes;
}

std::size_t charged_bytes(const Topology& topology) {
  std::size_t bytes = 2 * encoded_size(topology, 0);
  for (const Topology::Subtopology& part : topology.subtopologies) {
    bytes += kSubtopologyBytes + 2 * part.subtopology_id.size() +
             kTopologyTopicBytes * (part.source_topics.size() + part.source_topic_regex.size() +
                                    part.repartition_sink_topics.size()) +
             sizeof(Topology::CopartitionGroup) * part.copartition_groups.size();
    for (const auto* topics : {&part.repartition_source_topics, &part.state_changelog_topics}) {
      for (const Topology::TopicInfo& topic : *topics) {
        bytes += kTopologyTopicBytes + sizeof(Topology::TopicConfig) * topic.topic_configs.size();
      }
    }
  }
  return bytes;
}

const StreamsProfile& StreamsMember::profile() const {
  return stored_profile ? *stored_profile : no_profile();
}

const TaskCopies& StreamsMember::target() const {
  static const TaskCopies kNoCopies;
  return stored_target ? *stored_target : kNoCopies;
}

const HeldTasks& StreamsMember::held() const {
  static const HeldTasks kNothingTold;
  return stored_held ? *stored_held : kNothingTold;
}

StreamsValue StreamsGroup::exchange(const std::string& name, StreamsValue value) {
  std::visit([&](auto& stored) { this->swap_in(name, stored); }, value);
  return value;
}

template <class Value>
void StreamsGroup::swap_of_member(const std::string& member_id, Stored<Value> StreamsMember::* part,
                                  Stored<Value>& value) {
  const auto at = members_.try_emplace(member_id).first;
  StreamsMember& member = at->second;
  member_bytes_ -= streams_member_bytes(member_id, member);
  if (member.*part) index(*at, *(member.*part), false);
  (member.*part).swap(value);
  if (member.*part) index(*at, *(member.*part), true);
  member_bytes_ += streams_member_bytes(member_id, member);
  if (!member.stored_profile && !member.stored_target && !member.stored_held) members_.erase(at);
}

void StreamsGroup::swap_in(const std::string&, Stored<StreamsEpoch>& value) { epoch_.swap(value); }

void StreamsGroup::swap_in(const std::string&, Stored<StreamsTargetEpoch>& value) {
  target_.swap(value);
}

void StreamsGroup::swap_in(const std::string&, Stored<Topology>& value) {
  readers_.clear();
  topology_.swap(value);
  topology_bytes_ = topology_ ? charged_bytes(*topology_) : 0;
  if (topology_ == nullptr) return;
  for (const Topology::Subtopology& part : topology_->subtopologies) {
    const auto id = std::make_shared<const std::string>(part.subtopology_id);
    for (const base::TopicName& topic : part.source_topics) readers_[topic.view()] = id;
    for (const auto& topic : part.repartition_source_topics) readers_[topic.name] = id;
  }
}

void StreamsGroup::swap_in(const std::string& name, Stored<StreamsProfile>& value) {
  swap_of_member(name, &StreamsMember::stored_profile, value);
}

void StreamsGroup::swap_in(const std::string& name, Stored<TaskCopies>& value) {
  swap_of_member(name, &StreamsMember::stored_target, value);
}

void StreamsGroup::swap_in(const std::string& name, Stored<HeldTasks>& value) {
  swap_of_member(name, &StreamsMember::stored_held, value);
}

void StreamsGroup::index(const Members::value_type& member, const StreamsProfile& profile,
                         bool comes) {
  if (profile.user_endpoint) endpoints_ = comes ? endpoints_ + 1 : endpoints_ - 1;
  if (profile.instance_id && comes) instances_.emplace(*profile.instance_id, member.first);
  if (profile.instance_id && !comes) instances_.erase({*profile.instance_id, member.first});
}

void StreamsGroup::index(const Members::value_type&, const TaskCopies& target, bool comes) {
  target_copies_ = comes ? target_copies_ + target.size() : target_copies_ - target.size();
}

void StreamsGroup::index(const Members::value_type& member, const HeldTasks& held, bool comes) {
  for (const TaskCopies* copies : {&held.assigned, &held.revoking}) {
    for (const TaskCopy& copy : *copies) {
      const Holder holder{.member = &member.second, .role = copy.role};
      const auto at = holders_.try_emplace(copy.task).first;
      if (comes) {
        at->second.push_back(holder);
      } else if (std::erase(at->second, holder); at->second.empty()) {
        holders_.erase(at);
      }
    }
  }
}

const StreamsEpoch& StreamsGroup::epoch_record() const {
  static const StreamsEpoch kFirst = [] {
    StreamsEpoch first;
    first.epoch = kFirstGroupEpoch;
    return first;
  }();
  return epoch_ ? *epoch_ : kFirst;
}

std::int32_t StreamsGroup::target_epoch() const {
  return target_ ? target_->assignment_epoch : kFirstGroupEpoch;
}

const SubtopologyId* StreamsGroup::reader_of(std::string_view topic) const {
  const auto found = readers_.find(topic);
  return found == readers_.end() ? nullptr : &found->second;
}

StreamsGroupState StreamsGroup::state() const {
  if (members_.empty()) return StreamsGroupState::kEmpty;
  if (topology_ == nullptr || topology_->epoch != epoch_record().validated_topology_epoch) {
    return StreamsGroupState::kNotReady;
  }
  if (epoch() > target_epoch()) return StreamsGroupState::kAssigning;
  for (const auto& [id, member] : members_) {
    const HeldTasks& held = member.held();
    if (held.state != MemberState::kStable || held.epoch != target_epoch()) {
      return StreamsGroupState::kReconciling;
    }
  }
  return StreamsGroupState::kStable;
}

const StreamsMember* StreamsGroup::find(std::string_view member_id) const {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : &found->second;
}

const std::string* StreamsGroup::static_member(const std::string& instance_id) const {
  const auto found = instances_.lower_bound({instance_id, std::string()});
  return found != instances_.end() && found->first == instance_id ? &found->second : nullptr;
}

std::span<const StreamsGroup::Holder> StreamsGroup::holders(const TaskId& task) const {
  const auto found = holders_.find(task);
  return found == holders_.end() ? std::span<const Holder>() : found->second;
}

std::size_t StreamsGroup::bytes() const {
  return member_bytes_ + topology_bytes_ + (epoch_ ? kConsumerGroupOverheadBytes : 0);
}

bool StreamsGroup::vacant() const { return !epoch_ && !target_ && !topology_ && members_.empty(); }

void StreamsGroup::add_to(base::Fnv64& digest) const {
  digest.add(epoch());
  digest.add(epoch_record().metadata_hash);
  digest.add(epoch_record().validated_topology_epoch);
  digest.add(target_epoch());
  digest.add(bytes());
  for (const auto& [topic, subtopology] : readers_) {
    digest.add(topic);
    digest.add(*subtopology);
  }
  for (const auto& [id, member] : members_) {
    const HeldTasks& held = member.held();
    digest.add(id);
    digest.add(member.profile().instance_id.value_or(""));
    digest.add(member.profile().process_id);
    digest.add(held.epoch);
    digest.add(held.previous_epoch);
    digest.add(static_cast<int>(held.state));
    for (const TaskCopies* copies : {&member.target(), &held.assigned, &held.revoking}) {
      digest_copies(digest, *copies);
    }
  }
}

}  // namespace moldau::coord
