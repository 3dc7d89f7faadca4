#include "logstate/producer_snapshot.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/endian.h"
#include "wire/producer_snapshot.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::logstate {
namespace {

// Frozen: version, then the checksum of everything behind it.
constexpr std::size_t kSnapshotVersionBytes = 2;
constexpr std::size_t kCheckedFrom = kSnapshotVersionBytes + sizeof(std::uint32_t);

wire::ProducerSnapshotProducerEntry to_wire(const ProducerEntry& entry) {
  const BatchMetadata* last = entry.last_batch();
  return {
      .producer_id = entry.producer_id,
      .epoch = entry.epoch,
      .last_sequence = entry.last_sequence(),
      .last_offset = last == nullptr ? base::kNoOffset : last->last_offset,
      .offset_delta = last == nullptr ? 0 : last->offset_delta,
      .timestamp = entry.last_timestamp,
      .coordinator_epoch = entry.coordinator_epoch,
      .current_txn_first_offset = entry.current_txn_first_offset.value_or(base::kNoOffset),
  };
}

// One batch behind the entries. Frozen: producer id, then what an entry has of its last batch.
constexpr std::size_t kEarlierBatchBytes = 32;

struct EarlierBatch {
  base::ProducerId producer_id{-1};
  BatchMetadata batch;
};

void write_earlier(const ProducerEntry& entry, wire::Writer& out) {
  for (std::size_t i = 0; i + 1 < entry.batch_count(); ++i) {
    const BatchMetadata& batch = entry.batch(i);
    out.i64(entry.producer_id.value());
    out.i32(batch.last_sequence.value());
    out.i64(batch.last_offset.value());
    out.i32(batch.offset_delta);
    out.i64(batch.timestamp.value());
  }
}

EarlierBatch read_earlier(base::ProducerId id, wire::Reader& in) {
  EarlierBatch read;
  read.producer_id = id;
  read.batch.last_sequence = base::Sequence(in.i32());
  read.batch.last_offset = base::Offset(in.i64());
  read.batch.offset_delta = in.i32();
  read.batch.timestamp = base::Timestamp(in.i64());
  return read;
}

// Frozen. A row of that size with this id has the idle times of the next three entries. These rows
// come first, and a reader that does not know them takes them for batches of an unknown producer.
constexpr base::ProducerId kIdleTimesRow{INT64_MIN};
constexpr std::size_t kIdleTimesInRow = 3;

void write_idle_times(const ProducerState& state, base::Timestamp now, wire::Writer& out) {
  std::vector<base::Timestamp> times;
  times.reserve(state.producers().size() + kIdleTimesInRow);
  for (const auto& [id, entry] : state.producers()) {
    times.push_back(entry.idle_since == base::kNoTimestamp ? now : entry.idle_since);
  }
  if (std::ranges::count(times, base::kNoTimestamp) == std::ssize(times)) return;
  while (times.size() % kIdleTimesInRow != 0) times.push_back(base::kNoTimestamp);
  for (std::size_t i = 0; i < times.size(); ++i) {
    if (i % kIdleTimesInRow == 0) out.i64(kIdleTimesRow.value());
    out.i64(times[i].value());
  }
}

// Frozen. Such rows follow, each with the endings of the next 24 entries.
constexpr base::ProducerId kEndingsRow{INT64_MIN + 1};
constexpr std::size_t kEndingsInRow = 24;

void write_endings(const ProducerState& state, wire::Writer& out) {
  std::vector<TxnEnding> endings;
  for (const auto& [id, entry] : state.producers()) endings.push_back(entry.ending);
  while (!endings.empty() && endings.back() == TxnEnding::kUnknown) endings.pop_back();
  while (endings.size() % kEndingsInRow != 0) endings.push_back(TxnEnding::kUnknown);
  for (std::size_t i = 0; i < endings.size(); ++i) {
    if (i % kEndingsInRow == 0) out.i64(kEndingsRow.value());
    out.i8(std::to_underlying(endings[i]));
  }
}

// `earlier`: this producer's, oldest first.
ProducerEntry from_wire(const wire::ProducerSnapshotProducerEntry& from,
                        std::span<const EarlierBatch> earlier) {
  ProducerEntry entry;
  entry.producer_id = from.producer_id;
  entry.epoch = from.epoch;
  entry.coordinator_epoch = from.coordinator_epoch;
  for (const EarlierBatch& each : earlier) entry.add_batch(from.epoch, each.batch);
  if (from.last_offset >= base::Offset(0)) {
    entry.add_batch(from.epoch, {.last_sequence = from.last_sequence,
                                 .offset_delta = from.offset_delta,
                                 .last_offset = from.last_offset,
                                 .timestamp = from.timestamp});
  }
  entry.last_timestamp = from.timestamp;
  if (from.current_txn_first_offset >= base::Offset(0)) {
    entry.current_txn_first_offset = from.current_txn_first_offset;
  }
  return entry;
}

base::SharedBytes snapshot_bytes(const ProducerState& state, base::Timestamp now,
                                 bool with_endings) {
  wire::ProducerSnapshot snapshot;
  snapshot.producer_entries.reserve(state.producers().size());
  for (const auto& [id, entry] : state.producers()) {
    snapshot.producer_entries.push_back(to_wire(entry));
  }
  const auto encode_with_version = [&] {
    wire::Writer out;
    out.i16(kProducerSnapshotVersion);
    wire::encode(snapshot, kProducerSnapshotVersion, out);
    write_idle_times(state, now, out);
    if (with_endings) write_endings(state, out);
    for (const auto& [id, entry] : state.producers()) write_earlier(entry, out);
    const auto chain = out.finish();
    ASSERT(chain.has_value());  // fixed-size fields, at most kProducersMax entries
    return chain->flatten();
  };
  snapshot.crc = base::crc32c(encode_with_version().span().subspan(kCheckedFrom));
  return encode_with_version();
}

}  // namespace

base::SharedBytes encode_producer_snapshot(const ProducerState& state, base::Timestamp now) {
  // What goes to a fork has no time, and is the same from every replica and release.
  return snapshot_bytes(state, now, now != base::kNoTimestamp);
}

base::SharedBytes encode_producers_for_store(const ProducerState& state) {
  return snapshot_bytes(state, base::kNoTimestamp, true);
}

std::expected<std::vector<ProducerEntry>, std::string> decode_producer_snapshot(base::Bytes file) {
  if (file.size() < kCheckedFrom) return std::unexpected("it is cut off");
  const auto version = base::load_be<std::int16_t>(file.data());
  if (version != kProducerSnapshotVersion) {
    return std::unexpected("its version " + std::to_string(version) + " is not known");
  }
  const auto stored = base::load_be<std::uint32_t>(file.data() + kSnapshotVersionBytes);
  const std::uint32_t computed = base::crc32c(file.subspan(kCheckedFrom));
  if (stored != computed) {
    return std::unexpected("its checksum is " + std::to_string(stored) + ", computed " +
                           std::to_string(computed));
  }
  // The file's size bounds what it decodes to; the budget of a request is too small.
  static_assert(kProducersMax <= wire::kElementsMax);
  wire::Reader in(base::SharedBytes::copy_of(file.subspan(kSnapshotVersionBytes)),
                  wire::kDecodedBytesDefault + 4 * file.size());
  wire::ProducerSnapshot snapshot;
  const auto decoded = wire::decode(snapshot, version, in);
  if (!decoded) return std::unexpected(std::string(wire::to_string(decoded.error())));
  if (in.remaining() % kEarlierBatchBytes != 0) {
    return std::unexpected("what is behind its entries is no list of batches");
  }
  std::vector<EarlierBatch> earlier;
  earlier.reserve(in.remaining() / kEarlierBatchBytes);
  std::vector<base::Timestamp> idle_times;
  std::vector<TxnEnding> endings;
  while (in.remaining() > 0) {
    const base::ProducerId id(in.i64());
    if (id == kIdleTimesRow) {
      for (std::size_t i = 0; i < kIdleTimesInRow; ++i) idle_times.emplace_back(in.i64());
    } else if (id == kEndingsRow) {
      for (std::size_t i = 0; i < kEndingsInRow; ++i) endings.push_back(TxnEnding{in.i8()});
    } else {
      earlier.push_back(read_earlier(id, in));
    }
  }
  endings.resize(snapshot.producer_entries.size());
  idle_times.resize(snapshot.producer_entries.size(), base::kNoTimestamp);

  std::vector<ProducerEntry> entries;
  entries.reserve(snapshot.producer_entries.size());
  for (const auto& entry : snapshot.producer_entries) {
    const auto own =
        std::ranges::equal_range(earlier, entry.producer_id, {}, &EarlierBatch::producer_id);
    entries.push_back(from_wire(entry, own));
    entries.back().idle_since = idle_times[entries.size() - 1];
    entries.back().ending = endings[entries.size() - 1];
  }
  return entries;
}

}  // namespace moldau::logstate
