#include "coord/internal/streams_record.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "coord/internal/idle_times.h"
#include "coord/internal/record_parts.h"
#include "wire/streams_group_current_member_assignment_key.h"
#include "wire/streams_group_current_member_assignment_value.h"
#include "wire/streams_group_member_metadata_key.h"
#include "wire/streams_group_metadata_key.h"
#include "wire/streams_group_target_assignment_member_key.h"
#include "wire/streams_group_target_assignment_member_value.h"
#include "wire/streams_group_target_assignment_metadata_key.h"
#include "wire/streams_group_topology_key.h"

namespace moldau::coord {
namespace {

// The key of each value, and its form on the wire. What is loaded is kept for long, so it must not
// hold on to the block that it was read from by unknown tags.
template <class Value>
struct StreamsForm;

template <>
struct StreamsForm<StreamsEpoch> {
  using Key = wire::StreamsGroupMetadataKey;
  using Wire = StreamsEpoch;
  static const Wire& to_wire(const StreamsEpoch& value) { return value; }
  static StreamsEpoch from_wire(Wire value) {
    keep_idle_times_only(value.unknown_tags);
    auto configs =
        value.last_assignment_configs.value_or(std::vector<Wire::LastAssignmentConfig>());
    for (auto& config : configs) config.unknown_tags.clear();
    std::ranges::sort(configs, {}, &Wire::LastAssignmentConfig::key);
    value.last_assignment_configs = std::move(configs);
    return value;
  }
};

template <>
struct StreamsForm<StreamsTargetEpoch> {
  using Key = wire::StreamsGroupTargetAssignmentMetadataKey;
  using Wire = StreamsTargetEpoch;
  static const Wire& to_wire(const StreamsTargetEpoch& value) { return value; }
  static StreamsTargetEpoch from_wire(Wire value) {
    value.unknown_tags.clear();
    return value;
  }
};

template <>
struct StreamsForm<Topology> {
  using Key = wire::StreamsGroupTopologyKey;
  using Wire = Topology;
  static const Wire& to_wire(const Topology& value) { return value; }
  static Topology from_wire(const Wire& value) { return topology_of(value); }
};

template <>
struct StreamsForm<StreamsProfile> {
  using Key = wire::StreamsGroupMemberMetadataKey;
  using Wire = StreamsProfile;
  static const Wire& to_wire(const StreamsProfile& value) { return value; }
  static StreamsProfile from_wire(Wire value) {
    value.unknown_tags.clear();
    if (value.user_endpoint) value.user_endpoint->unknown_tags.clear();
    for (auto& tag : value.client_tags) tag.unknown_tags.clear();
    std::ranges::sort(value.client_tags, {}, &Wire::KeyValue::key);
    return value;
  }
};

template <>
struct StreamsForm<TaskCopies> {
  using Key = wire::StreamsGroupTargetAssignmentMemberKey;
  using Wire = wire::StreamsGroupTargetAssignmentMemberValue;
  static Wire to_wire(const TaskCopies& target) {
    Wire value;
    list_all_copies(target, value);
    return value;
  }
  static TaskCopies from_wire(const Wire& value) {
    TaskCopies target;
    add_copies(target, TaskRole::kActive, value.active_tasks);
    add_copies(target, TaskRole::kStandby, value.standby_tasks);
    add_copies(target, TaskRole::kWarmup, value.warmup_tasks);
    normalize(target);
    return target;
  }
};

template <>
struct StreamsForm<HeldTasks> {
  using Key = wire::StreamsGroupCurrentMemberAssignmentKey;
  using Wire = wire::StreamsGroupCurrentMemberAssignmentValue;
  // Frozen. They are not the numbers of a consumer group's record.
  static constexpr std::int8_t kStable = 1;
  static constexpr std::int8_t kUnrevoked = 2;
  static constexpr std::int8_t kUnreleased = 3;

  static Wire to_wire(const HeldTasks& held) {
    Wire value;
    value.member_epoch = held.epoch;
    value.previous_member_epoch = held.previous_epoch;
    value.state = held.state == MemberState::kStable      ? kStable
                  : held.state == MemberState::kUnrevoked ? kUnrevoked
                                                          : kUnreleased;
    list_all_copies(held.assigned, value);
    list_copies(held.revoking, TaskRole::kActive, value.active_tasks_pending_revocation);
    list_copies(held.revoking, TaskRole::kStandby, value.standby_tasks_pending_revocation);
    list_copies(held.revoking, TaskRole::kWarmup, value.warmup_tasks_pending_revocation);
    return value;
  }
  static HeldTasks from_wire(const Wire& value) {
    HeldTasks held;
    held.epoch = value.member_epoch;
    held.previous_epoch = value.previous_member_epoch;
    add_copies(held.assigned, TaskRole::kActive, value.active_tasks, held.epoch);
    add_copies(held.assigned, TaskRole::kStandby, value.standby_tasks);
    add_copies(held.assigned, TaskRole::kWarmup, value.warmup_tasks);
    add_copies(held.revoking, TaskRole::kActive, value.active_tasks_pending_revocation, held.epoch);
    add_copies(held.revoking, TaskRole::kStandby, value.standby_tasks_pending_revocation);
    add_copies(held.revoking, TaskRole::kWarmup, value.warmup_tasks_pending_revocation);
    normalize(held.assigned);
    normalize(held.revoking);
    // A state from the future counts as one from which the member is reconciled anew.
    held.state = value.state == kUnrevoked || !held.revoking.empty() ? MemberState::kUnrevoked
                 : value.state == kStable                            ? MemberState::kStable
                                                                     : MemberState::kUnreleased;
    return held;
  }
};

template <class Value>
void write_streams_key_of(wire::Writer& out, const StreamsRecord& record, const Stored<Value>&) {
  using Key = StreamsForm<Value>::Key;
  Key key;
  key.group_id = record.group;
  if constexpr (requires { key.member_id; }) key.member_id = record.name;
  out.i16(Key::kRecordType);
  encode(key, 0, out);
}

template <class Value>
void write_streams_value_of(wire::Writer& out, const Stored<Value>& value) {
  if (value == nullptr) return;
  out.i16(0);
  encode(StreamsForm<Value>::to_wire(*value), 0, out);
}

template <class Value>
std::expected<std::optional<StreamsRecord>, std::string> read_streams_value(
    wire::Reader& in, const std::optional<base::SharedBytes>& bytes) {
  using Form = StreamsForm<Value>;
  auto key = TRY(read_key<typename Form::Key>(in));
  StreamsRecord record{.group = std::move(key.group_id), .name = {}, .value = Stored<Value>()};
  if constexpr (requires { key.member_id; }) record.name = std::move(key.member_id);
  if (bytes) {
    auto value = TRY(read_value<typename Form::Wire>(*bytes));
    record.value = to_stored(Form::from_wire(std::move(value)));
  }
  return record;
}

}  // namespace

bool StreamsRecord::is_tombstone() const {
  return std::visit([](const auto& stored) { return stored == nullptr; }, value);
}

void write_streams_key(wire::Writer& out, const StreamsRecord& record) {
  std::visit([&](const auto& value) { write_streams_key_of(out, record, value); }, record.value);
}

void write_streams_value(wire::Writer& out, const StreamsRecord& record) {
  std::visit([&](const auto& value) { write_streams_value_of(out, value); }, record.value);
}

std::expected<std::optional<StreamsRecord>, std::string> read_streams_record(
    std::int16_t type, wire::Reader& key, const std::optional<base::SharedBytes>& value) {
  switch (type) {
    case StreamsForm<StreamsEpoch>::Key::kRecordType:
      return read_streams_value<StreamsEpoch>(key, value);
    case StreamsForm<StreamsTargetEpoch>::Key::kRecordType:
      return read_streams_value<StreamsTargetEpoch>(key, value);
    case StreamsForm<Topology>::Key::kRecordType:
      return read_streams_value<Topology>(key, value);
    case StreamsForm<StreamsProfile>::Key::kRecordType:
      return read_streams_value<StreamsProfile>(key, value);
    case StreamsForm<TaskCopies>::Key::kRecordType:
      return read_streams_value<TaskCopies>(key, value);
    case StreamsForm<HeldTasks>::Key::kRecordType:
      return read_streams_value<HeldTasks>(key, value);
    default:
      return std::nullopt;
  }
}

}  // namespace moldau::coord
