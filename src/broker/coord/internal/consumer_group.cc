// Keeps the counts of a consumer group in step with its records.
#include "coord/internal/consumer_group.h"

#include <algorithm>
#include <variant>

#include "base/assert.h"
#include "coord/internal/memory.h"

namespace moldau::coord {
namespace {

constexpr std::size_t kTopicNameOverheadBytes = 32;
// An entry of the group's counts, with a name of usual length.
constexpr std::size_t kCountedNameBytes = 128;

// A target counts as held already, so that no limit can stand between a member and its target.
std::size_t holdings_bytes(const ConsumerMember& member) {
  const CurrentAssignment& current = member.current();
  return kHoldingBytes *
         std::max(member.target().size(), current.assigned.size() + current.revoking.size());
}

template <class Map, class Key>
void tally(Map& counts, const Key& key, int by) {
  const auto at = counts.try_emplace(key, 0).first;
  at->second = by > 0 ? at->second + 1 : at->second - 1;
  if (at->second == 0) counts.erase(at);
}

void digest_places(base::Fnv64& digest, const Places& places) {
  digest.add(places.size());
  for (const base::TopicIdPartition& place : places) {
    digest.add(place.topic_id.value().msb);
    digest.add(place.topic_id.value().lsb);
    digest.add(place.partition.value());
  }
}

}  // namespace

std::string_view to_string(ConsumerGroupState state) {
  switch (state) {
    case ConsumerGroupState::kEmpty:
      return "Empty";
    case ConsumerGroupState::kAssigning:
      return "Assigning";
    case ConsumerGroupState::kReconciling:
      return "Reconciling";
    case ConsumerGroupState::kStable:
      return "Stable";
  }
  UNREACHABLE();
}

const Subscription& no_subscription() {
  static const Subscription kNothingSaid = [] {
    Subscription nothing;
    nothing.instance_id.reset();
    nothing.rack_id.reset();
    nothing.server_assignor.reset();
    nothing.classic_member_metadata.reset();
    return nothing;
  }();
  return kNothingSaid;
}

std::string_view regex_of(const Subscription& subscription) {
  const auto& regex = subscription.subscribed_topic_regex;
  return regex ? std::string_view(*regex) : std::string_view();
}

std::size_t charged_bytes(const std::vector<base::TopicName>& topics) {
  std::size_t bytes = 0;
  for (const auto& topic : topics) bytes += kTopicNameOverheadBytes + topic.view().size();
  return bytes;
}

std::size_t charged_bytes(const Subscription& subscription) {
  std::size_t bytes = subscription.client_id.size() + regex_of(subscription).size() +
                      charged_bytes(subscription.subscribed_topic_names);
  if (subscription.instance_id) bytes += 2 * subscription.instance_id->size();
  if (subscription.rack_id) bytes += subscription.rack_id->size();
  if (const auto& classic = subscription.classic_member_metadata) {
    for (const auto& protocol : classic->supported_protocols) {
      bytes += sizeof(protocol) + protocol.name.size() + protocol.metadata.size();
    }
  }
  return bytes;
}

const Subscription& ConsumerMember::subscription() const {
  return stored_subscription ? *stored_subscription : no_subscription();
}

const Places& ConsumerMember::target() const {
  static const Places kNoPlaces;
  return stored_target ? *stored_target : kNoPlaces;
}

const CurrentAssignment& ConsumerMember::current() const {
  static const CurrentAssignment kNothingTold;
  return stored_current ? *stored_current : kNothingTold;
}

const Subscription::ClassicMemberMetadata* ConsumerMember::classic() const {
  const auto& metadata = subscription().classic_member_metadata;
  return metadata ? &*metadata : nullptr;
}

ConsumerValue ConsumerGroup::exchange(const std::string& name, ConsumerValue value) {
  std::visit([&](auto& stored) { this->swap_in(name, stored); }, value);
  return value;
}

template <class Value>
void ConsumerGroup::swap_of_member(const std::string& member_id,
                                   Stored<Value> ConsumerMember::* part, Stored<Value>& value) {
  const auto [at, added] = members_.try_emplace(member_id);
  const std::size_t overhead = kMemberOverheadBytes + 2 * member_id.size();
  if (added) charge(overhead, 1);
  ConsumerMember& member = at->second;
  if (member.*part) count(member_id, *(member.*part), -1);
  charge(holdings_bytes(member), -1);
  (member.*part).swap(value);
  charge(holdings_bytes(member), 1);
  if (member.*part) count(member_id, *(member.*part), 1);
  if (member.stored_subscription || member.stored_target || member.stored_current) return;
  charge(overhead, -1);
  members_.erase(at);
}

void ConsumerGroup::swap_in(const std::string&, Stored<GroupEpoch>& value) { epoch_.swap(value); }

void ConsumerGroup::swap_in(const std::string&, Stored<TargetEpoch>& value) { target_.swap(value); }

void ConsumerGroup::swap_in(const std::string&, Stored<TopicSizes>& value) {
  topic_sizes_.swap(value);
}

void ConsumerGroup::swap_in(const std::string& name, Stored<Subscription>& value) {
  swap_of_member(name, &ConsumerMember::stored_subscription, value);
}

void ConsumerGroup::swap_in(const std::string& name, Stored<Places>& value) {
  swap_of_member(name, &ConsumerMember::stored_target, value);
}

void ConsumerGroup::swap_in(const std::string& name, Stored<CurrentAssignment>& value) {
  swap_of_member(name, &ConsumerMember::stored_current, value);
}

void ConsumerGroup::swap_in(const std::string& name, Stored<MatchedTopics>& value) {
  const auto at = matches_.try_emplace(name).first;
  if (at->second) count(name, *at->second, -1);
  at->second.swap(value);
  if (at->second) return count(name, *at->second, 1);
  matches_.erase(at);
}

void ConsumerGroup::swap_in(const std::string&, Stored<ShareTopics>& value) {
  charge(charged_bytes(share_topics()), -1);
  share_topics_.swap(value);
  charge(charged_bytes(share_topics()), 1);
}

const ShareTopics& ConsumerGroup::share_topics() const {
  static const ShareTopics kNoTopics;
  return share_topics_ ? *share_topics_ : kNoTopics;
}

void ConsumerGroup::count(const std::string& member_id, const Subscription& subscription, int by) {
  charge(charged_bytes(subscription), by);
  for (const auto& topic : subscription.subscribed_topic_names) tally(topics_, topic.value(), by);
  if (!regex_of(subscription).empty()) tally(regexes_, std::string(regex_of(subscription)), by);
  if (subscription.server_assignor) tally(assignors_, *subscription.server_assignor, by);
  if (subscription.instance_id && by > 0) instances_.emplace(*subscription.instance_id, member_id);
  if (subscription.instance_id && by < 0) instances_.erase({*subscription.instance_id, member_id});
  if (const auto& classic = subscription.classic_member_metadata) {
    classic_members_ = by > 0 ? classic_members_ + 1 : classic_members_ - 1;
    std::set<std::string> names;  // a member may name one twice
    for (const auto& protocol : classic->supported_protocols) names.insert(protocol.name);
    for (const std::string& name : names) tally(classic_protocols_, name, by);
  }
}

void ConsumerGroup::count(const std::string&, const Places& target, int by) {
  charge(target.size() * kTargetPlaceBytes, by);
  target_places_ = by > 0 ? target_places_ + target.size() : target_places_ - target.size();
}

void ConsumerGroup::count(const std::string&, const CurrentAssignment& current, int by) {
  for (const Holdings* holdings : {&current.assigned, &current.revoking}) {
    for (const Holding& holding : *holdings) tally(holders_, holding.place, by);
  }
}

void ConsumerGroup::count(const std::string& regex, const MatchedTopics& matched, int by) {
  charge(3 * regex.size() + charged_bytes(matched.topics), by);
  for (const base::TopicName& topic : matched.topics) tally(topics_, topic.value(), by);
}

std::size_t ConsumerGroup::bytes() const {
  return bytes_ + topics_.size() * kCountedNameBytes + (epoch_ ? kConsumerGroupOverheadBytes : 0);
}

ConsumerGroupState ConsumerGroup::state() const {
  if (members_.empty()) return ConsumerGroupState::kEmpty;
  if (epoch() > target_epoch()) return ConsumerGroupState::kAssigning;
  for (const auto& [id, member] : members_) {
    const CurrentAssignment& current = member.current();
    if (current.state != MemberState::kStable || current.epoch != target_epoch()) {
      return ConsumerGroupState::kReconciling;
    }
  }
  return ConsumerGroupState::kStable;
}

const ConsumerMember* ConsumerGroup::find(std::string_view member_id) const {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : &found->second;
}

const std::string* ConsumerGroup::static_member(const std::string& instance_id) const {
  const auto found = instances_.lower_bound({instance_id, std::string()});
  return found != instances_.end() && found->first == instance_id ? &found->second : nullptr;
}

std::size_t ConsumerGroup::holders(const base::TopicIdPartition& place) const {
  const auto found = holders_.find(place);
  return found == holders_.end() ? 0 : found->second;
}

const MatchedTopics* ConsumerGroup::matched(std::string_view regex) const {
  const auto found = matches_.find(regex);
  return found == matches_.end() ? nullptr : found->second.get();
}

bool ConsumerGroup::subscribes(const ConsumerMember& member, const base::TopicName& topic) const {
  const Subscription& subscription = member.subscription();
  if (std::ranges::binary_search(subscription.subscribed_topic_names, topic)) return true;
  const MatchedTopics* by_regex = matched(regex_of(subscription));
  return by_regex != nullptr && std::ranges::binary_search(by_regex->topics, topic);
}

std::string_view ConsumerGroup::preferred_assignor() const {
  const auto most = std::ranges::max_element(assignors_, {}, &Counts::value_type::second);
  return most == assignors_.end() ? std::string_view() : most->first;
}

bool ConsumerGroup::all_classic_members_know(std::string_view protocol) const {
  const auto found = classic_protocols_.find(protocol);
  return (found == classic_protocols_.end() ? 0 : found->second) == classic_members_;
}

bool ConsumerGroup::vacant() const {
  return !epoch_ && !target_ && !topic_sizes_ && !share_topics_ && members_.empty() &&
         matches_.empty();
}

void ConsumerGroup::add_to(base::Fnv64& digest) const {
  digest.add(epoch());
  digest.add(topics_hash());
  digest.add(target_epoch());
  digest.add(bytes_);
  for (const auto& [topic, subscribers] : topics_) digest.add(topic);
  for (const auto& [id, topic] : share_topics()) {
    digest.add(id.value().lsb);
    digest.add(topic.initializing.size());
    digest.add(topic.initialized.size());
    digest.add(topic.deleting ? 1 : 0);
  }
  for (const auto& [id, member] : members_) {
    const CurrentAssignment& current = member.current();
    digest.add(id);
    digest.add(member.subscription().instance_id.value_or(""));
    digest.add(regex_of(member.subscription()));
    digest.add(current.epoch);
    digest.add(current.previous_epoch);
    digest.add(static_cast<int>(current.state));
    digest_places(digest, member.target());
    for (const Holdings* holdings : {&current.assigned, &current.revoking}) {
      digest_places(digest, places_of(*holdings));
      for (const Holding& holding : *holdings) digest.add(holding.since_epoch);
    }
  }
}

}  // namespace moldau::coord
