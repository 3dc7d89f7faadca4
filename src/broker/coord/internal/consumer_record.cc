// Turns the records of consumer groups into bytes and back.
#include "coord/internal/consumer_record.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "coord/internal/idle_times.h"
#include "coord/internal/record_parts.h"
#include "wire/consumer_group_current_member_assignment_key.h"
#include "wire/consumer_group_current_member_assignment_value.h"
#include "wire/consumer_group_member_metadata_key.h"
#include "wire/consumer_group_metadata_key.h"
#include "wire/consumer_group_partition_metadata_key.h"
#include "wire/consumer_group_regular_expression_key.h"
#include "wire/consumer_group_target_assignment_member_key.h"
#include "wire/consumer_group_target_assignment_member_value.h"
#include "wire/consumer_group_target_assignment_metadata_key.h"

namespace moldau::coord {
namespace {

using CurrentOnWire = wire::ConsumerGroupCurrentMemberAssignmentValue;
using TargetOnWire = wire::ConsumerGroupTargetAssignmentMemberValue;

// The key, and the form on the wire, of each kind of value.
template <class Value>
struct RecordForm;
template <>
struct RecordForm<GroupEpoch> {
  using Key = wire::ConsumerGroupMetadataKey;
  using OnWire = GroupEpoch;
};
template <>
struct RecordForm<TargetEpoch> {
  using Key = wire::ConsumerGroupTargetAssignmentMetadataKey;
  using OnWire = TargetEpoch;
};
template <>
struct RecordForm<TopicSizes> {
  using Key = wire::ConsumerGroupPartitionMetadataKey;
};
template <>
struct RecordForm<Subscription> {
  using Key = wire::ConsumerGroupMemberMetadataKey;
  using OnWire = Subscription;
};
template <>
struct RecordForm<Places> {
  using Key = wire::ConsumerGroupTargetAssignmentMemberKey;
  using OnWire = TargetOnWire;
};
template <>
struct RecordForm<CurrentAssignment> {
  using Key = wire::ConsumerGroupCurrentMemberAssignmentKey;
  using OnWire = CurrentOnWire;
};
template <>
struct RecordForm<MatchedTopics> {
  using Key = wire::ConsumerGroupRegularExpressionKey;
  using OnWire = MatchedTopics;
};

template <class Value>
void write_key_of(wire::Writer& out, const ConsumerRecord& record, const Stored<Value>&) {
  typename RecordForm<Value>::Key key;
  key.group_id = record.group;
  if constexpr (requires { key.member_id; }) key.member_id = record.name;
  if constexpr (requires { key.regular_expression; }) key.regular_expression = record.name;
  out.i16(key.kRecordType);
  encode(key, 0, out);
}

void write_key_of(wire::Writer&, const ConsumerRecord&, const Stored<ShareTopics>&) {
  UNREACHABLE();
}

std::vector<CurrentOnWire::TopicPartitions> holdings_on_wire(const Holdings& holdings) {
  std::vector<CurrentOnWire::TopicPartitions> topics;
  list_places(places_of(holdings), topics);
  std::size_t next = 0;
  for (auto& topic : topics) {
    auto& epochs = topic.assignment_epochs.emplace();
    while (epochs.size() < topic.partitions.size()) epochs.push_back(holdings[next++].since_epoch);
  }
  return topics;
}

template <class Value>
void write_body(wire::Writer& out, const Value& value) {
  encode(value, 0, out);
}

void write_body(wire::Writer&, const TopicSizes&) { UNREACHABLE(); }
void write_body(wire::Writer&, const ShareTopics&) { UNREACHABLE(); }

void write_body(wire::Writer& out, const Places& target) {
  TargetOnWire value;
  list_places(target, value.topic_partitions);
  encode(value, 0, out);
}

void write_body(wire::Writer& out, const CurrentAssignment& current) {
  CurrentOnWire value;
  value.member_epoch = current.epoch;
  value.previous_member_epoch = current.previous_epoch;
  value.state = static_cast<std::int8_t>(current.state);
  value.assigned_partitions = holdings_on_wire(current.assigned);
  value.partitions_pending_revocation = holdings_on_wire(current.revoking);
  encode(value, 0, out);
}

// Kafka before 4.3 wrote no epochs of partitions: then the member's counts.
Holdings holdings_in(const std::vector<CurrentOnWire::TopicPartitions>& topics,
                     std::int32_t member_epoch) {
  Holdings holdings;
  for (const auto& topic : topics) {
    const auto& epochs = topic.assignment_epochs;
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      Holding holding{.place = {.topic_id = topic.topic_id, .partition = topic.partitions[i]},
                      .since_epoch = std::max(member_epoch, 0)};
      if (epochs && i < epochs->size()) holding.since_epoch = (*epochs)[i];
      holdings.push_back(holding);
    }
  }
  std::ranges::sort(holdings, {},
                    [](const Holding& one) { return std::pair(one.place, one.since_epoch); });
  const auto repeats = std::ranges::unique(holdings, {}, &Holding::place);
  holdings.erase(repeats.begin(), repeats.end());
  return holdings;
}

// What is kept for long must not hold on to the block that it was read from.
template <class Value>
Value kept_form(Value value) {
  value.unknown_tags.clear();
  if constexpr (requires { value.topics; }) normalize(value.topics);
  return value;
}

GroupEpoch kept_form(GroupEpoch value) {
  keep_idle_times_only(value.unknown_tags);
  return value;
}

Subscription kept_form(Subscription value) {
  value.unknown_tags.clear();
  normalize(value.subscribed_topic_names);
  auto& classic = value.classic_member_metadata;
  if (classic && classic->supported_protocols.empty()) classic.reset();
  if (classic) {
    classic->unknown_tags.clear();
    for (auto& protocol : classic->supported_protocols) {
      protocol.unknown_tags.clear();
      protocol.metadata = protocol.metadata.compacted();
    }
  }
  return value;
}

Places kept_form(const TargetOnWire& value) { return places_in(value.topic_partitions); }

CurrentAssignment kept_form(const CurrentOnWire& value) {
  CurrentAssignment current{
      .epoch = value.member_epoch,
      .previous_epoch = value.previous_member_epoch,
      .state = MemberState::kUnrevoked,  // also for states of the future: it frees nothing
      .assigned = holdings_in(value.assigned_partitions, value.member_epoch),
      .revoking = holdings_in(value.partitions_pending_revocation, value.member_epoch)};
  for (const MemberState state : {MemberState::kStable, MemberState::kUnreleased}) {
    if (value.state == static_cast<std::int8_t>(state)) current.state = state;
  }
  return current;
}

template <class Value>
std::expected<std::optional<ConsumerRecord>, std::string> read_as(
    wire::Reader& in, const std::optional<base::SharedBytes>& bytes) {
  auto key = TRY(read_key<typename RecordForm<Value>::Key>(in));
  ConsumerRecord record{.group = std::move(key.group_id), .name = {}, .value = Stored<Value>()};
  if constexpr (requires { key.member_id; }) record.name = std::move(key.member_id);
  if constexpr (requires { key.regular_expression; }) {
    record.name = std::move(key.regular_expression);
  }
  if (!bytes) return record;
  if constexpr (requires { typename RecordForm<Value>::OnWire; }) {
    const auto value = TRY(read_value<typename RecordForm<Value>::OnWire>(*bytes));
    record.value = to_stored(kept_form(value));
  } else {
    record.value = to_stored(Value{});
  }
  return record;
}

template <class T>
void sort_unique(std::vector<T>& values) {
  std::ranges::sort(values);
  const auto repeats = std::ranges::unique(values);
  values.erase(repeats.begin(), repeats.end());
}

}  // namespace

bool ConsumerRecord::is_tombstone() const {
  return std::visit([](const auto& stored) { return stored == nullptr; }, value);
}

void normalize(Places& places) { sort_unique(places); }

void normalize(std::vector<base::TopicName>& topics) { sort_unique(topics); }

Places places_of(const Holdings& holdings) {
  Places places;
  places.reserve(holdings.size());
  for (const Holding& holding : holdings) places.push_back(holding.place);
  return places;
}

Holdings holdings_of(const Places& places, std::int32_t since_epoch) {
  Holdings holdings;
  holdings.reserve(places.size());
  for (const auto& place : places) holdings.push_back({.place = place, .since_epoch = since_epoch});
  return holdings;
}

const Holding* find_holding(const Holdings& holdings, const base::TopicIdPartition& place) {
  const auto found = std::ranges::lower_bound(holdings, place, {}, &Holding::place);
  return found != holdings.end() && found->place == place ? &*found : nullptr;
}

void write_consumer_key(wire::Writer& out, const ConsumerRecord& record) {
  std::visit([&](const auto& stored) { write_key_of(out, record, stored); }, record.value);
}

void write_consumer_value(wire::Writer& out, const ConsumerRecord& record) {
  if (record.is_tombstone()) return;
  out.i16(0);
  std::visit([&](const auto& stored) { write_body(out, *stored); }, record.value);
}

std::expected<std::optional<ConsumerRecord>, std::string> read_consumer_record(
    std::int16_t type, wire::Reader& key, const std::optional<base::SharedBytes>& value) {
  switch (type) {
    case RecordForm<GroupEpoch>::Key::kRecordType:
      return read_as<GroupEpoch>(key, value);
    case RecordForm<TargetEpoch>::Key::kRecordType:
      return read_as<TargetEpoch>(key, value);
    case RecordForm<TopicSizes>::Key::kRecordType:
      return read_as<TopicSizes>(key, value);
    case RecordForm<Subscription>::Key::kRecordType:
      return read_as<Subscription>(key, value);
    case RecordForm<Places>::Key::kRecordType:
      return read_as<Places>(key, value);
    case RecordForm<CurrentAssignment>::Key::kRecordType:
      return read_as<CurrentAssignment>(key, value);
    case RecordForm<MatchedTopics>::Key::kRecordType:
      return read_as<MatchedTopics>(key, value);
    default:
      return std::nullopt;
  }
}

}  // namespace moldau::coord
