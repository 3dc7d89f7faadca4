#include "coord/internal/share_state_record.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "coord/internal/record_parts.h"
#include "wire/share_snapshot_key.h"
#include "wire/share_snapshot_value.h"
#include "wire/share_update_key.h"
#include "wire/share_update_value.h"
#include "wire/writer.h"

namespace moldau::coord {
namespace {

using StateRecordKind = ShareStateRecord::Kind;

// `prefix`: a key's type, or a value's version.
template <class Message>
base::SharedBytes prefixed(std::int16_t prefix, const Message& message) {
  wire::Writer out;
  out.i16(prefix);
  encode(message, 0, out);
  const auto written = out.finish();
  ASSERT(written.has_value());
  return written->flatten();
}

template <class Key, class Value>
RecordBytes write_state_as(const ShareStateRecord& record) {
  Key key;
  key.group_id = record.key.group;
  key.topic_id = record.key.topic;
  key.partition = record.key.partition;
  RecordBytes bytes{.key = prefixed(Key::kRecordType, key), .value = {}};
  if (record.kind == StateRecordKind::kTombstone) return bytes;
  Value value;
  put_state(record.state, value);
  value.snapshot_epoch = base::LeaderEpoch(record.snapshot_epoch);
  if constexpr (requires { value.create_timestamp; }) {
    value.create_timestamp = record.created;
    value.write_timestamp = record.written;
  }
  bytes.value = prefixed(0, value);
  return bytes;
}

template <class Key, class Value>
std::expected<std::optional<ShareStateRecord>, std::string> read_state_as(
    wire::Reader& in, const std::optional<base::SharedBytes>& bytes, StateRecordKind kind) {
  auto key = TRY(read_key<Key>(in));
  ShareStateRecord record{
      .kind = bytes ? kind : StateRecordKind::kTombstone,
      .key = {.group = std::move(key.group_id), .topic = key.topic_id, .partition = key.partition},
      .state = {}};
  if (!bytes && kind == StateRecordKind::kUpdate) return std::nullopt;  // Nobody writes that.
  if (!bytes) return record;
  const auto value = TRY(read_value<Value>(*bytes));
  record.state = state_in(value);
  record.snapshot_epoch = value.snapshot_epoch.value();
  if constexpr (requires { value.create_timestamp; }) {
    record.created = value.create_timestamp;
    record.written = value.write_timestamp;
  }
  return record;
}

// `stored` is combined. A queue with a stuck key has thousands of batches, and a write changes few,
// so only those that it touches are combined again.
void add_batches(std::vector<StateBatch>& stored, const std::vector<StateBatch>& added,
                 base::Offset start) {
  const std::vector<StateBatch> changes = combine_batches(added, start);
  std::vector<StateBatch> touched = changes;
  auto change = changes.begin();
  std::size_t kept = 0;
  for (const StateBatch& batch : stored) {
    while (change != changes.end() && change->last + 1 < batch.first) ++change;
    if (batch.first < start || (change != changes.end() && change->first <= batch.last + 1)) {
      touched.push_back(batch);
    } else {
      stored[kept++] = batch;
    }
  }
  stored.resize(kept);
  touched = combine_batches(touched, start);
  std::vector<StateBatch> all(kept + touched.size());
  std::ranges::merge(stored, touched, all.begin(), {}, &StateBatch::first, &StateBatch::first);
  stored = std::move(all);
}

}  // namespace

std::optional<StoredShareState> state_after(const StoredShareState* before,
                                            const ShareStateRecord& record, base::Offset at) {
  if (record.kind == StateRecordKind::kTombstone) return std::nullopt;
  const ShareState& told = record.state;
  StoredShareState next;
  // Pruning leaves updates without their snapshot, in front of the key's next snapshot.
  if (record.kind == StateRecordKind::kSnapshot || before == nullptr) {
    next = {.state = told,
            .snapshot_epoch = record.snapshot_epoch,
            .created = record.created,
            .written = record.written,
            .needed_from = at};
    next.state.batches = combine_batches(told.batches, told.start_offset);
  } else {
    next = *before;
    if (next.updates < INT32_MAX) ++next.updates;
    if (told.start_offset != base::kNoOffset) next.state.start_offset = told.start_offset;
    if (told.leader_epoch != base::kNoLeaderEpoch) next.state.leader_epoch = told.leader_epoch;
    next.state.delivery_complete_count = told.delivery_complete_count;
    add_batches(next.state.batches, told.batches, next.state.start_offset);
  }
  next.leader_fence = told.leader_epoch;
  if (before != nullptr) next.leader_fence = std::max(next.leader_fence, before->leader_fence);
  return next;
}

RecordBytes encode_share_state(const ShareStateRecord& record) {
  return record.kind == StateRecordKind::kUpdate
             ? write_state_as<wire::ShareUpdateKey, wire::ShareUpdateValue>(record)
             : write_state_as<wire::ShareSnapshotKey, wire::ShareSnapshotValue>(record);
}

std::expected<std::optional<ShareStateRecord>, std::string> decode_share_state(
    const RecordBytes& bytes) {
  wire::Reader in(bytes.key);
  const std::int16_t type = in.i16();
  if (!in.ok()) return std::unexpected(std::string("a record has a key without a type"));
  switch (type) {
    case wire::ShareSnapshotKey::kRecordType:
      return read_state_as<wire::ShareSnapshotKey, wire::ShareSnapshotValue>(
          in, bytes.value, StateRecordKind::kSnapshot);
    case wire::ShareUpdateKey::kRecordType:
      return read_state_as<wire::ShareUpdateKey, wire::ShareUpdateValue>(in, bytes.value,
                                                                         StateRecordKind::kUpdate);
    default:
      return std::nullopt;
  }
}

}  // namespace moldau::coord
