// The records of __consumer_offsets that this module reads and writes, as values and as bytes.
// Types from the future are passed over. Pure; any loop. Sources:
// GroupCoordinatorRecordHelpers.java, GroupCoordinatorRecordSerde.java (4.4).
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "coord/group_coordinator.h"
#include "coord/internal/consumer_record.h"
#include "coord/internal/streams_record.h"
#include "wire/group_metadata_value.h"
#include "wire/offset_commit_key.h"
#include "wire/offset_commit_value.h"

namespace moldau::coord {

// Frozen: what Kafka 4.4 writes at every metadata.version.
inline constexpr std::int16_t kGroupMetadataVersion = 3;
inline constexpr std::int16_t kOffsetCommitVersion = 4;
// The first version with tagged fields, which Kafka reads and does not write (KIP-915).
inline constexpr std::int16_t kGroupMetadataTaggedVersion = 4;
// The only version that carries an expire timestamp (OffsetCommit v2 to v4 may set one).
inline constexpr std::int16_t kOffsetCommitExpiringVersion = 1;

enum class GroupType : std::uint8_t { kClassic, kConsumer, kShare, kStreams };
[[nodiscard]] std::string_view to_string(GroupType type);  // "classic"

using GroupMetadata = std::shared_ptr<const wire::GroupMetadataValue>;

struct GroupRecord {
  base::GroupId group;
  GroupMetadata value;  // null: a tombstone
};
struct OffsetRecord {
  wire::OffsetCommitKey key;
  std::optional<wire::OffsetCommitValue> value;  // none: a tombstone
};
using Record = std::variant<GroupRecord, OffsetRecord, ConsumerRecord, StreamsRecord>;

// Only of records that this module writes, whose texts fit the wire. They share one block.
[[nodiscard]] std::vector<RecordBytes> encode(std::span<const Record> records);
// Nothing for a record that is passed over. An error names the type, the version and the fault.
[[nodiscard]] std::expected<std::optional<Record>, std::string> decode(const RecordBytes& bytes);

}  // namespace moldau::coord
