#include "coord/internal/share_record.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "coord/internal/consumer_group.h"
#include "coord/internal/record_parts.h"
#include "wire/share_group_current_member_assignment_key.h"
#include "wire/share_group_current_member_assignment_value.h"
#include "wire/share_group_member_metadata_key.h"
#include "wire/share_group_member_metadata_value.h"
#include "wire/share_group_metadata_key.h"
#include "wire/share_group_metadata_value.h"
#include "wire/share_group_state_partition_metadata_key.h"
#include "wire/share_group_state_partition_metadata_value.h"
#include "wire/share_group_target_assignment_member_key.h"
#include "wire/share_group_target_assignment_member_value.h"
#include "wire/share_group_target_assignment_metadata_key.h"
#include "wire/share_group_target_assignment_metadata_value.h"
#include "wire/share_tags.h"

namespace moldau::coord {
namespace {

// Each kind of value with its key, and its way to the wire and back.
template <class Value>
struct ShareForm {};

template <>
struct ShareForm<GroupEpoch> {
  using Key = wire::ShareGroupMetadataKey;
  using OnWire = wire::ShareGroupMetadataValue;

  template <class To, class From>
  static To copied(const From& from) {
    To to;
    to.epoch = from.epoch;
    to.metadata_hash = from.metadata_hash;
    return to;
  }
  static OnWire out(const GroupEpoch& value) { return copied<OnWire>(value); }
  static GroupEpoch in(const OnWire& value) { return copied<GroupEpoch>(value); }
};

template <>
struct ShareForm<TargetEpoch> {
  using Key = wire::ShareGroupTargetAssignmentMetadataKey;
  using OnWire = wire::ShareGroupTargetAssignmentMetadataValue;

  template <class To, class From>
  static To copied(const From& from) {
    To to;
    to.assignment_epoch = from.assignment_epoch;
    to.assignment_timestamp = from.assignment_timestamp;
    return to;
  }
  static OnWire out(const TargetEpoch& value) { return copied<OnWire>(value); }
  static TargetEpoch in(const OnWire& value) { return copied<TargetEpoch>(value); }
};

template <>
struct ShareForm<Subscription> {
  using Key = wire::ShareGroupMemberMetadataKey;
  using OnWire = wire::ShareGroupMemberMetadataValue;

  template <class To, class From>
  static To copied(const From& from, To to) {
    to.rack_id = from.rack_id;
    to.client_id = from.client_id;
    to.client_host = from.client_host;
    to.subscribed_topic_names = from.subscribed_topic_names;
    normalize(to.subscribed_topic_names);
    return to;
  }
  static OnWire out(const Subscription& value) { return copied(value, OnWire()); }
  static Subscription in(const OnWire& value) { return copied(value, no_subscription()); }
};

template <>
struct ShareForm<Places> {
  using Key = wire::ShareGroupTargetAssignmentMemberKey;
  using OnWire = wire::ShareGroupTargetAssignmentMemberValue;

  static OnWire out(const Places& target) {
    OnWire value;
    list_places(target, value.topic_partitions);
    return value;
  }
  static Places in(const OnWire& value) { return places_in(value.topic_partitions); }
};

template <>
struct ShareForm<CurrentAssignment> {
  using Key = wire::ShareGroupCurrentMemberAssignmentKey;
  using OnWire = wire::ShareGroupCurrentMemberAssignmentValue;

  static OnWire out(const CurrentAssignment& current) {
    OnWire value;
    value.member_epoch = current.epoch;
    value.previous_member_epoch = current.previous_epoch;
    list_places(places_of(current.assigned), value.assigned_partitions);
    return value;
  }
  static CurrentAssignment in(const OnWire& value) {
    return {.epoch = value.member_epoch,
            .previous_epoch = value.previous_member_epoch,
            .assigned = holdings_of(places_in(value.assigned_partitions), 0),
            .revoking = {}};
  }
};

template <>
struct ShareForm<ShareTopics> {
  using Key = wire::ShareGroupStatePartitionMetadataKey;
  using OnWire = wire::ShareGroupStatePartitionMetadataValue;

  static OnWire out(const ShareTopics& topics) {
    OnWire value;
    for (const auto& [id, topic] : topics) {
      const auto add = [&](auto& list) -> auto& {
        auto& added = list.emplace_back();
        added.topic_id = id;
        added.topic_name = topic.name;
        added.unknown_tags =
            wire::first_partitions_tags(topic.is_new ? -1 : topic.first_partitions);
        return added;
      };
      if (!topic.initializing.empty()) {
        add(value.initializing_topics)
            .partitions.assign(topic.initializing.begin(), topic.initializing.end());
      }
      if (!topic.initialized.empty()) {
        add(value.initialized_topics)
            .partitions.assign(topic.initialized.begin(), topic.initialized.end());
      }
      if (topic.deleting) add(value.deleting_topics);
    }
    return value;
  }
  static ShareTopics in(const OnWire& value) {
    ShareTopics topics;
    const auto topic_of = [&](const auto& listed) -> ShareTopic& {
      ShareTopic& topic = topics[listed.topic_id];
      topic.name = listed.topic_name;
      const std::int32_t first_partitions = wire::first_partitions_in(listed.unknown_tags);
      topic.first_partitions = std::max(first_partitions, 0);
      topic.is_new = first_partitions < 0;
      return topic;
    };
    for (const auto& listed : value.deleting_topics) topic_of(listed).deleting = true;
    for (const auto& listed : value.initializing_topics) {
      add_partitions(topic_of(listed).initializing, listed.partitions);
    }
    for (const auto& listed : value.initialized_topics) {
      add_partitions(topic_of(listed).initialized, listed.partitions);
    }
    return topics;
  }
};

template <class Value>
void write_share_key_of(wire::Writer& out, const ConsumerRecord& record, const Stored<Value>&) {
  if constexpr (requires { typename ShareForm<Value>::Key; }) {
    typename ShareForm<Value>::Key key;
    key.group_id = record.group;
    if constexpr (requires { key.member_id; }) key.member_id = record.name;
    out.i16(key.kRecordType);
    encode(key, 0, out);
  } else {
    UNREACHABLE();
  }
}

template <class Value>
void write_share_body(wire::Writer& out, const Value& value) {
  if constexpr (requires { typename ShareForm<Value>::Key; }) {
    encode(ShareForm<Value>::out(value), 0, out);
  }
}

template <class Value>
std::expected<std::optional<ConsumerRecord>, std::string> read_share_as(
    wire::Reader& in, const std::optional<base::SharedBytes>& bytes) {
  using Form = ShareForm<Value>;
  auto key = TRY(read_key<typename Form::Key>(in));
  ConsumerRecord record{.group = std::move(key.group_id),
                        .name = {},
                        .value = Stored<Value>(),
                        .of_share_group = true};
  if constexpr (requires { key.member_id; }) record.name = std::move(key.member_id);
  if (!bytes) return record;
  const auto value = TRY(read_value<typename Form::OnWire>(*bytes));
  record.value = to_stored(Form::in(value));
  return record;
}

}  // namespace

void write_share_key(wire::Writer& out, const ConsumerRecord& record) {
  std::visit([&](const auto& stored) { write_share_key_of(out, record, stored); }, record.value);
}

void write_share_value(wire::Writer& out, const ConsumerRecord& record) {
  if (record.is_tombstone()) return;
  out.i16(0);
  std::visit([&](const auto& stored) { write_share_body(out, *stored); }, record.value);
}

std::expected<std::optional<ConsumerRecord>, std::string> read_share_record(
    std::int16_t type, wire::Reader& key, const std::optional<base::SharedBytes>& value) {
  switch (type) {
    case ShareForm<GroupEpoch>::Key::kRecordType:
      return read_share_as<GroupEpoch>(key, value);
    case ShareForm<TargetEpoch>::Key::kRecordType:
      return read_share_as<TargetEpoch>(key, value);
    case ShareForm<Subscription>::Key::kRecordType:
      return read_share_as<Subscription>(key, value);
    case ShareForm<Places>::Key::kRecordType:
      return read_share_as<Places>(key, value);
    case ShareForm<CurrentAssignment>::Key::kRecordType:
      return read_share_as<CurrentAssignment>(key, value);
    case ShareForm<ShareTopics>::Key::kRecordType:
      return read_share_as<ShareTopics>(key, value);
    default:
      return std::nullopt;
  }
}

}  // namespace moldau::coord
