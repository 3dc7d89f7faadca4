#include "coord/internal/record.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "coord/internal/idle_times.h"
#include "coord/internal/record_parts.h"
#include "coord/internal/share_record.h"
#include "wire/group_metadata_key.h"
#include "wire/legacy_offset_commit_key.h"
#include "wire/legacy_offset_commit_value.h"
#include "wire/offset_commit_key.h"
#include "wire/writer.h"

namespace moldau::coord {
namespace {

using Decoded = std::expected<std::optional<Record>, std::string>;

// Where the parts of a record lie in the block.
struct Extent {
  std::size_t key_end = 0;
  std::size_t end = 0;  // of the value; equal to key_end: a tombstone
};

template <class Value>
void write_value(wire::Writer& out, const Value& value, std::int16_t version) {
  out.i16(version);
  encode(value, version, out);
}

Extent write(wire::Writer& out, const GroupRecord& record) {
  out.i16(wire::GroupMetadataKey::kRecordType);
  encode(wire::GroupMetadataKey{.group = record.group}, 0, out);
  const std::size_t key_end = out.size();
  if (record.value != nullptr) {
    const bool tagged = !record.value->unknown_tags.empty();
    write_value(out, *record.value, tagged ? kGroupMetadataTaggedVersion : kGroupMetadataVersion);
  }
  return {.key_end = key_end, .end = out.size()};
}

Extent write(wire::Writer& out, const OffsetRecord& record) {
  out.i16(wire::OffsetCommitKey::kRecordType);
  encode(record.key, 0, out);
  const std::size_t key_end = out.size();
  if (record.value) {
    const bool expires = record.value->expire_timestamp != base::kNoTimestamp;
    write_value(out, *record.value, expires ? kOffsetCommitExpiringVersion : kOffsetCommitVersion);
  }
  return {.key_end = key_end, .end = out.size()};
}

Extent write(wire::Writer& out, const ConsumerRecord& record) {
  (record.of_share_group ? write_share_key : write_consumer_key)(out, record);
  const std::size_t key_end = out.size();
  (record.of_share_group ? write_share_value : write_consumer_value)(out, record);
  return {.key_end = key_end, .end = out.size()};
}

Extent write(wire::Writer& out, const StreamsRecord& record) {
  write_streams_key(out, record);
  const std::size_t key_end = out.size();
  write_streams_value(out, record);
  return {.key_end = key_end, .end = out.size()};
}

Decoded read_group(wire::Reader& in, const std::optional<base::SharedBytes>& bytes) {
  GroupRecord record{.group = TRY(read_key<wire::GroupMetadataKey>(in)).group, .value = {}};
  if (bytes) {
    auto value = TRY(read_value<wire::GroupMetadataValue>(*bytes));
    // It is kept for long: it must not hold on to the block that it was read from.
    keep_idle_times_only(value.unknown_tags);
    for (auto& member : value.members) {
      member.unknown_tags.clear();
      member.subscription = member.subscription.compacted();
      member.assignment = member.assignment.compacted();
    }
    record.value = std::make_shared<const wire::GroupMetadataValue>(std::move(value));
  }
  return record;
}

Decoded read_offset(wire::Reader& in, const std::optional<base::SharedBytes>& bytes) {
  OffsetRecord record{.key = TRY(read_key<wire::OffsetCommitKey>(in)), .value = {}};
  if (bytes) record.value = TRY(read_value<wire::OffsetCommitValue>(*bytes));
  return record;
}

Decoded read_legacy_offset(wire::Reader& in, const std::optional<base::SharedBytes>& bytes) {
  auto key = TRY(read_key<wire::LegacyOffsetCommitKey>(in));
  OffsetRecord record{.key = {.group = std::move(key.group),
                              .topic = std::move(key.topic),
                              .partition = key.partition},
                      .value = {}};
  if (bytes) {
    auto legacy = TRY(read_value<wire::LegacyOffsetCommitValue>(*bytes));
    wire::OffsetCommitValue value;
    value.offset = legacy.offset;
    value.metadata = std::move(legacy.metadata);
    value.commit_timestamp = legacy.commit_timestamp;
    record.value = std::move(value);
  }
  return record;
}

}  // namespace

std::string_view to_string(GroupType type) {
  switch (type) {
    case GroupType::kClassic:
      return "classic";
    case GroupType::kConsumer:
      return "consumer";
    case GroupType::kShare:
      return "share";
    case GroupType::kStreams:
      return "streams";
  }
  UNREACHABLE();
}

std::vector<RecordBytes> encode(std::span<const Record> records) {
  wire::Writer out;
  std::vector<Extent> extents;
  extents.reserve(records.size());
  for (const Record& record : records) {
    extents.push_back(std::visit([&](const auto& one) { return write(out, one); }, record));
  }
  const auto written = out.finish();
  ASSERT(written.has_value());
  const base::SharedBytes block = written->flatten();
  std::vector<RecordBytes> result;
  result.reserve(records.size());
  std::size_t begin = 0;
  for (const Extent& extent : extents) {
    RecordBytes& bytes = result.emplace_back();
    bytes.key = block.slice(begin, extent.key_end - begin);
    if (extent.end > extent.key_end) {
      bytes.value = block.slice(extent.key_end, extent.end - extent.key_end);
    }
    begin = extent.end;
  }
  return result;
}

Decoded decode(const RecordBytes& bytes) {
  wire::Reader in(bytes.key);
  const std::int16_t type = in.i16();
  if (!in.ok()) return std::unexpected(std::string("a record has a key without a type"));
  switch (type) {
    case wire::LegacyOffsetCommitKey::kRecordType:
      return read_legacy_offset(in, bytes.value);
    case wire::OffsetCommitKey::kRecordType:
      return read_offset(in, bytes.value);
    case wire::GroupMetadataKey::kRecordType:
      return read_group(in, bytes.value);
    default:
      break;
  }
  auto of_streams = TRY(read_streams_record(type, in, bytes.value));
  if (of_streams) return std::move(*of_streams);
  auto of_consumers = TRY(read_consumer_record(type, in, bytes.value));
  if (!of_consumers) of_consumers = TRY(read_share_record(type, in, bytes.value));
  if (!of_consumers) return std::nullopt;
  return std::move(*of_consumers);
}

}  // namespace moldau::coord
