#include "coord/internal/classic_group.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"
#include "coord/internal/subscription.h"

namespace moldau::coord {
namespace {

// A member's protocols may name one twice.
std::set<std::string_view> names_of(const std::vector<Protocol>& protocols) {
  std::set<std::string_view> names;
  for (const Protocol& protocol : protocols) names.insert(protocol.name);
  return names;
}

}  // namespace

std::string_view to_string(GroupState state) {
  switch (state) {
    case GroupState::kEmpty:
      return "Empty";
    case GroupState::kPreparingRebalance:
      return "PreparingRebalance";
    case GroupState::kCompletingRebalance:
      return "CompletingRebalance";
    case GroupState::kStable:
      return "Stable";
  }
  UNREACHABLE();
}

base::SharedBytes Member::metadata(std::string_view protocol) const {
  const auto found = std::ranges::find(protocols, protocol, &Protocol::name);
  return found == protocols.end() ? base::SharedBytes{} : found->metadata;
}

ClassicGroup::ClassicGroup(base::GroupId id, const wire::GroupMetadataValue& stored)
    : id_(std::move(id)),
      state_(stored.members.empty() ? GroupState::kEmpty : GroupState::kStable),
      state_since_(stored.current_state_timestamp),
      generation_(base::planted(base::PlantedBug::kGenerationForgotten) ? 0 : stored.generation),
      protocol_(stored.protocol),
      leader_(stored.leader) {
  if (!stored.protocol_type.empty()) protocol_type_ = stored.protocol_type;
  for (const auto& from : stored.members) {
    if (find(from.member_id) != nullptr) continue;
    Member member;
    member.id = from.member_id;
    member.instance_id = from.group_instance_id;
    member.client_id = from.client_id;
    member.client_host = from.client_host;
    member.session_timeout = from.session_timeout;
    const bool known = from.rebalance_timeout != base::Milliseconds32(-1);
    member.rebalance_timeout = known ? from.rebalance_timeout : from.session_timeout;
    member.protocols = {{.name = stored.protocol.value_or(""), .metadata = from.subscription}};
    member.assignment = from.assignment;
    add(std::move(member), stored.protocol_type);
  }
  if (!members_.empty()) {
    // A record from a foreign hand may name no protocol, or a leader that is no member.
    if (!protocol_) protocol_.emplace();
    if (find(*leader_) == nullptr) leader_ = members_.begin()->first;
  }
  read_subscriptions();
}

void ClassicGroup::set_state(GroupState state, base::Timestamp now) {
  previous_ = state_;
  state_ = state;
  state_since_ = now;
}

void ClassicGroup::next_generation(base::Timestamp now) {
  // As Java counts: after the largest comes the smallest.
  generation_ = static_cast<std::int32_t>(static_cast<std::uint32_t>(generation_) + 1);
  if (members_.empty()) {
    protocol_.reset();
    set_state(GroupState::kEmpty, now);
  } else {
    protocol_ = select_protocol();
    set_state(GroupState::kCompletingRebalance, now);
  }
  read_subscriptions();
  pending_syncs.clear();
}

Member* ClassicGroup::find(std::string_view member_id) {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : &found->second;
}

const Member* ClassicGroup::find(std::string_view member_id) const {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : &found->second;
}

const std::string* ClassicGroup::static_member(std::string_view instance_id) const {
  const auto found = static_members_.find(instance_id);
  return found == static_members_.end() ? nullptr : &found->second;
}

wire::ErrorCode ClassicGroup::check_member(std::string_view member_id,
                                           const std::optional<std::string>& instance_id) const {
  if (instance_id) {
    const std::string* current = static_member(*instance_id);
    if (current == nullptr) return wire::ErrorCode::kUnknownMemberId;
    if (*current != member_id) {
      return find(*current)->doubted ? wire::ErrorCode::kUnknownMemberId
                                     : wire::ErrorCode::kFencedInstanceId;
    }
  }
  return find(member_id) == nullptr ? wire::ErrorCode::kUnknownMemberId : wire::ErrorCode::kNone;
}

Member& ClassicGroup::add(Member member, std::string_view protocol_type) {
  if (members_.empty()) protocol_type_ = protocol_type;
  if (member.instance_id) static_members_[*member.instance_id] = member.id;
  if (!leader_) leader_ = member.id;
  remove_pending(member.id);
  count_protocols(member, 1);
  if (member.join) ++waiting_for_join_;
  std::string id = member.id;
  const auto [place, added] = members_.try_emplace(std::move(id), std::move(member));
  ASSERT(added);
  return place->second;
}

std::optional<Member> ClassicGroup::remove(std::string_view member_id) {
  const auto found = members_.find(member_id);
  if (found == members_.end()) return std::nullopt;
  Member removed = std::move(found->second);
  members_.erase(found);
  count_protocols(removed, -1);
  if (removed.join) --waiting_for_join_;
  if (removed.instance_id) static_members_.erase(*removed.instance_id);
  pending_syncs.erase(removed.id);
  if (is_leader(removed.id)) {
    leader_.reset();
    if (!members_.empty()) leader_ = members_.begin()->first;
  }
  return removed;
}

Member& ClassicGroup::rename(const std::string& old_id, const std::string& new_id) {
  auto node = members_.extract(old_id);
  ASSERT(!node.empty());
  Member& member = node.mapped();
  ASSERT(!member.join);
  ASSERT(!member.sync);
  node.key() = new_id;
  member.id = new_id;
  if (member.instance_id) static_members_[*member.instance_id] = new_id;
  if (is_leader(old_id)) leader_ = new_id;
  if (pending_syncs.erase(old_id) > 0) pending_syncs.insert(new_id);
  const auto placed = members_.insert(std::move(node));
  ASSERT(placed.inserted);
  return placed.position->second;
}

void ClassicGroup::set_protocols(Member& member, std::vector<Protocol> protocols) {
  count_protocols(member, -1);
  member.protocols = std::move(protocols);
  count_protocols(member, 1);
}

base::Milliseconds32 ClassicGroup::rebalance_timeout() const {
  base::Milliseconds32 longest{0};
  for (const auto& [id, member] : members_) longest = std::max(longest, member.rebalance_timeout);
  return longest;
}

std::optional<Waiting> ClassicGroup::wait_for_join(Member& member, Waiting waiting) {
  const std::optional<Waiting> before = take_join(member);
  member.join = waiting;
  ++waiting_for_join_;
  return before;
}

std::optional<Waiting> ClassicGroup::take_join(Member& member) {
  if (member.join) --waiting_for_join_;
  return std::exchange(member.join, std::nullopt);
}

bool ClassicGroup::elect_joined_leader() {
  const Member* leader = leader_ ? find(*leader_) : nullptr;
  if (leader == nullptr) return false;
  if (leader->join) return true;
  for (const auto& [id, member] : members_) {
    if (!member.join) continue;
    leader_ = id;
    return true;
  }
  return false;
}

bool ClassicGroup::is_pending(std::string_view member_id) const {
  return pending_joins_.find(member_id) != pending_joins_.end();
}

void ClassicGroup::add_pending(std::string member_id, base::Instant until,
                               std::shared_ptr<const MemoryCharge> charge) {
  pending_joins_.insert_or_assign(std::move(member_id),
                                  PendingJoin{.until = until, .charge = std::move(charge)});
  wake_by(until);
}

bool ClassicGroup::remove_pending(std::string_view member_id) {
  const auto found = pending_joins_.find(member_id);
  if (found == pending_joins_.end()) return false;
  pending_joins_.erase(found);
  return true;
}

bool ClassicGroup::supports(std::string_view protocol_type,
                            const std::vector<Protocol>& protocols) const {
  if (is(GroupState::kEmpty)) return !protocol_type.empty() && !protocols.empty();
  if (protocol_type_ != protocol_type) return false;
  return std::ranges::any_of(protocols, [&](const Protocol& protocol) {
    const auto count = protocol_counts_.find(protocol.name);
    return (count == protocol_counts_.end() ? 0 : count->second) == members_.size();
  });
}

std::string ClassicGroup::select_protocol() const {
  std::map<std::string_view, std::size_t> votes;
  for (const auto& [name, count] : protocol_counts_) {
    if (count == members_.size()) votes[name] = 0;
  }
  ASSERT(!votes.empty());
  for (const auto& [id, member] : members_) {
    const auto choice = std::ranges::find_if(
        member.protocols, [&](const Protocol& protocol) { return votes.contains(protocol.name); });
    ++votes[choice->name];
  }
  const auto most = std::ranges::max_element(
      votes, [](const auto& a, const auto& b) { return a.second < b.second; });
  return std::string(most->first);
}

void ClassicGroup::count_protocols(const Member& member, int by) {
  for (const std::string_view name : names_of(member.protocols)) {
    const auto count = protocol_counts_.try_emplace(std::string(name), 0).first;
    count->second += static_cast<std::size_t>(by);
    if (count->second == 0) protocol_counts_.erase(count);
  }
}

void ClassicGroup::read_subscriptions() {
  subscribed_.reset();
  if (protocol_type_ != kConsumerProtocolType) return;
  std::vector<base::SharedBytes> metadata;
  metadata.reserve(members_.size());
  for (const auto& [id, member] : members_) metadata.push_back(member.metadata(*protocol_));
  subscribed_ = ClassicTopics::read(metadata);
}

bool ClassicGroup::is_subscribed_to(const base::TopicName& topic) const {
  if (subscribed_) return subscribed_->contains(topic.view());
  return protocol_type_ == kConsumerProtocolType;
}

void ClassicGroup::set_session_end(Member& member, base::Instant at) {
  member.session_end = at;
  wake_by(at);
}

void ClassicGroup::set_join_timer(const JoinTimer& timer) {
  join_timer_ = timer;
  wake_by(timer.at);
}

void ClassicGroup::set_sync_end(base::Instant at) {
  sync_end_ = at;
  wake_by(at);
}

std::vector<ClassicGroup::Due> ClassicGroup::take_due(base::Instant now) {
  std::vector<Due> due;
  wake_at_ = base::kNever;
  const auto take = [&](base::Instant& at, Timer timer, const std::string& member_id) {
    if (at > now) return wake_by(at);
    due.push_back({.at = at, .timer = timer, .member_id = member_id});
    at = base::kNever;
  };
  for (auto& [id, member] : members_) take(member.session_end, Timer::kSession, id);
  for (auto& [id, pending] : pending_joins_) take(pending.until, Timer::kSession, id);
  take(join_timer_.at, Timer::kJoin, {});
  take(sync_end_, Timer::kSync, {});
  std::ranges::sort(due);
  return due;
}

}  // namespace moldau::coord
