// The records of groups of the consumer protocol, as values and as bytes. Pure; any loop. Source:
// GroupCoordinatorRecordHelpers.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "coord/internal/share_topics.h"
#include "wire/consumer_group_member_metadata_value.h"
#include "wire/consumer_group_metadata_value.h"
#include "wire/consumer_group_regular_expression_value.h"
#include "wire/consumer_group_target_assignment_metadata_value.h"
#include "wire/reader.h"
#include "wire/topic_entry.h"
#include "wire/writer.h"

namespace moldau::coord {

using Places = std::vector<base::TopicIdPartition>;  // ascending

// A partition that a member has.
struct Holding {
  base::TopicIdPartition place;
  std::int32_t since_epoch = 0;

  friend bool operator==(const Holding&, const Holding&) = default;
};
using Holdings = std::vector<Holding>;  // ascending by place

// The numbers are those of the record (frozen).
enum class MemberState : std::int8_t {
  kStable = 0,
  kUnrevoked = 1,   // it has yet to say that it has given partitions up
  kUnreleased = 2,  // it waits for partitions that others still have
};

// What a member has been told.
struct CurrentAssignment {
  std::int32_t epoch = 0;
  std::int32_t previous_epoch = -1;
  MemberState state = MemberState::kStable;
  Holdings assigned;
  Holdings revoking;

  friend bool operator==(const CurrentAssignment&, const CurrentAssignment&) = default;
};

using GroupEpoch = wire::ConsumerGroupMetadataValue;
using TargetEpoch = wire::ConsumerGroupTargetAssignmentMetadataValue;
using Subscription = wire::ConsumerGroupMemberMetadataValue;      // its topics ascend
using MatchedTopics = wire::ConsumerGroupRegularExpressionValue;  // its topics ascend
// Kafka before 4.1 stored the subscribed topics' sizes. The record is only ever removed here.
struct TopicSizes {};

template <class T>
using Stored = std::shared_ptr<const T>;  // null: a tombstone
using ConsumerValue = std::variant<Stored<GroupEpoch>, Stored<TargetEpoch>, Stored<TopicSizes>,
                                   Stored<Subscription>, Stored<Places>, Stored<CurrentAssignment>,
                                   Stored<MatchedTopics>, Stored<ShareTopics>>;

struct ConsumerRecord {
  base::GroupId group;
  std::string name;  // a member's id, a regular expression, or nothing
  ConsumerValue value;
  bool of_share_group = false;  // it has other keys and forms: share_record.h

  [[nodiscard]] bool is_tombstone() const;
};

template <class T>
[[nodiscard]] Stored<T> to_stored(T value) {
  return std::make_shared<const T>(std::move(value));
}

// Sorts, and removes repeats.
void normalize(Places& places);
void normalize(std::vector<base::TopicName>& topics);
[[nodiscard]] Places places_of(const Holdings& holdings);
[[nodiscard]] Holdings holdings_of(const Places& places, std::int32_t since_epoch);
// Null when the partition is not among them.
[[nodiscard]] const Holding* find_holding(const Holdings& holdings,
                                          const base::TopicIdPartition& place);

// From and to the wire's lists of topic id and partitions.
template <class Topic>
[[nodiscard]] Places places_in(const std::vector<Topic>& topics) {
  Places places;
  for (const Topic& topic : topics) {
    for (const base::PartitionIndex partition : topic.partitions) {
      places.push_back({.topic_id = topic.topic_id, .partition = partition});
    }
  }
  normalize(places);
  return places;
}
template <class Topic>
void list_places(const Places& places, std::vector<Topic>& topics) {
  for (const base::TopicIdPartition& place : places) {
    wire::entry_of_topic(topics, place.topic_id).partitions.push_back(place.partition);
  }
}

void write_consumer_key(wire::Writer& out, const ConsumerRecord& record);
void write_consumer_value(wire::Writer& out, const ConsumerRecord& record);
// `key` stands behind the type. Nothing when the type is not one of a consumer group.
[[nodiscard]] std::expected<std::optional<ConsumerRecord>, std::string> read_consumer_record(
    std::int16_t type, wire::Reader& key, const std::optional<base::SharedBytes>& value);

}  // namespace moldau::coord
