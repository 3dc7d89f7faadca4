// Fingerprints of copied batches, and what a source's responses prove about them.
#include "links/continuity.h"

#include <algorithm>
#include <array>

#include "base/hash.h"
#include "base/number_text.h"
#include "base/text.h"
#include "config/link_settings.h"
#include "record/compare.h"
#include "record/linked.h"

namespace moldau::links {
namespace {

// An import has lost its producer, and tells only that a client of the source wrote it (frozen).
constexpr std::int64_t kAnyClient = 1;

// The newest record's time changes with that record, unless a broker has set one time for all.
base::Timestamp lasting_time(const record::BatchHeader& header) {
  const bool lasts = record::is_as_written(header) ||
                     header.attributes.timestamp_type() == record::TimestampType::kLogAppendTime;
  return lasts ? header.max_timestamp : base::kNoTimestamp;
}

std::int64_t maker_of(const record::BatchHeader& header) {
  base::Fnv64 hash;
  hash.add(header.producer_id.value());
  hash.add(header.producer_epoch.value());
  hash.add(header.base_sequence.value());
  return static_cast<std::int64_t>(hash.value() >> 40) + kAnyClient + 1;
}

// As record::compare(), with what a mark has stored of a header. The batches share an offset.
Continuity compare_with_mark(const BatchFingerprint& last, const record::BatchHeader& header) {
  const BatchFingerprint there = BatchFingerprint::of(header);
  if (last.span > 0) {
    const bool by_client = !header.attributes.control() && !record::Origin::of(header);
    const bool same_maker = last.maker == kAnyClient ? by_client : last.maker == there.maker;
    if (last.end != there.end || last.span != there.span || !same_maker) return Continuity::kLost;
  }
  // After a loss the source imports a batch again, perhaps at the same offset and behind other
  // records. Only its leader epoch tells, and a merge keeps no checksum of it.
  const bool may_return = record::Origin::of(header) && there.checksum >= 0;
  // A source that is a mirror itself may have the very batch in another epoch.
  if (last.checksum >= 0 && there.checksum >= 0) {
    if (last.checksum != there.checksum) return Continuity::kLost;
    if (!may_return) return Continuity::kSameBatch;
    return last.epoch != base::kNoLeaderEpoch && last.epoch == there.epoch ? Continuity::kSameEpoch
                                                                           : Continuity::kUntested;
  }
  if (!may_return && last.time >= base::Timestamp(0) && there.time >= base::Timestamp(0)) {
    return last.time == there.time ? Continuity::kSameBatch : Continuity::kLost;
  }
  if (last.epoch == base::kNoLeaderEpoch || there.epoch == base::kNoLeaderEpoch) {
    return Continuity::kUntested;
  }
  return last.epoch == there.epoch ? Continuity::kSameEpoch : Continuity::kLost;
}

bool epoch_ends_early(const BatchFingerprint& last, const SourcePartitionInfo& shown) {
  return last.epoch != base::kNoLeaderEpoch && shown.epoch_end >= base::Offset(0) &&
         shown.epoch_end < last.end;
}

Continuity judge_by_log(const BatchFingerprint& last, const SourcePartitionInfo& shown) {
  if (shown.batch && shown.batch->base_offset < last.end) {
    return compare_with_mark(last, *shown.batch);
  }
  if (shown.start < base::Offset(0) || shown.end < base::Offset(0)) return Continuity::kUnknown;
  // A leader that may be an older copy leaves the end open, and another replica may have the rest.
  if (shown.epoch_end == base::Offset(INT64_MAX)) return Continuity::kUnknown;
  const bool before_epoch =
      shown.leader_epoch != base::kNoLeaderEpoch && shown.leader_epoch < last.epoch;
  // Only the offset counts. A replica that has copied a compacted log may lack a whole epoch.
  if (shown.end < last.end || before_epoch || epoch_ends_early(last, shown)) {
    return Continuity::kLost;
  }
  if (shown.start > last.end) return Continuity::kGap;
  // A source that was restored may have used the epoch again, so a batch that is there decides.
  if (last.identifies() && !shown.batch && shown.start < last.end) return Continuity::kUnknown;
  const bool by_epoch = last.epoch != base::kNoLeaderEpoch && shown.epoch_end >= last.end;
  return by_epoch ? Continuity::kSameEpoch : Continuity::kUntested;
}

}  // namespace

BatchFingerprint BatchFingerprint::of(const record::BatchHeader& header) {
  BatchFingerprint mark = of_import(
      header.next_offset(), std::int64_t{header.last_offset_delta} + 1, lasting_time(header));
  mark.epoch = std::max(header.partition_leader_epoch, base::kNoLeaderEpoch);
  mark.maker = maker_of(header);
  if (record::is_as_written(header)) mark.checksum = header.crc;
  return mark;
}

BatchFingerprint BatchFingerprint::of_import(base::Offset end, std::int64_t span,
                                             base::Timestamp time) {
  // A producer may send any time.
  const bool storable = time.value() >= 0 && time.value() <= kStoredNumberMax;
  return {.end = end,
          .span = std::max<std::int64_t>(span, 0),
          .maker = kAnyClient,
          .time = storable ? time : base::kNoTimestamp};
}

BatchFingerprint BatchFingerprint::of_import(const record::BatchHeader& header) {
  const auto origin =
      record::Origin::of(header.producer_id, header.producer_epoch, header.base_sequence);
  return of_import(origin.end, std::int64_t{header.last_offset_delta} + 1, lasting_time(header));
}

bool BatchFingerprint::identifies() const {
  return end > base::Offset(0) && (span > 0 || epoch != base::kNoLeaderEpoch);
}

std::string BatchFingerprint::text() const {
  return numbers_text({end.value(), epoch.value(), span, maker, checksum, time.value()});
}

BatchFingerprint BatchFingerprint::from(std::span<const std::int64_t> numbers) {
  std::array<std::int64_t, 6> all = {0, -1, 0, 0, -1, -1};
  std::ranges::copy(numbers.first(std::min(numbers.size(), all.size())), all.begin());
  const auto epoch = static_cast<std::int32_t>(std::min<std::int64_t>(all[1], INT32_MAX));
  return {.end = base::Offset(std::max<std::int64_t>(all[0], 0)),
          .epoch = base::LeaderEpoch(epoch),
          .span = all[2],
          .maker = all[3],
          .checksum = all[4],
          .time = base::Timestamp(all[5])};
}

std::vector<std::int64_t> numbers_in(std::string_view text) {
  std::vector<std::int64_t> numbers;
  for (const std::string_view field : config::fields_of(text, ':')) {
    numbers.push_back(base::parse_integer(field).value_or(-2));
    if (numbers.back() < -1 || numbers.back() > kStoredNumberMax) return {};
  }
  return numbers;
}

std::string numbers_text(std::initializer_list<std::int64_t> numbers) {
  return base::join(numbers, ":", [](std::int64_t number) -> std::int64_t {
    return std::clamp<std::int64_t>(number, -1, kStoredNumberMax);
  });
}

Continuity judge_continuity(const BatchFingerprint& last, const SourcePartitionInfo& shown) {
  const Continuity found = judge_by_log(last, shown);
  const bool unproved = found == Continuity::kSameEpoch || found == Continuity::kUntested ||
                        found == Continuity::kGap;
  if (!unproved || !last.identifies()) return found;
  if (shown.past == SourcePast::kGoneBack) return Continuity::kLost;
  return shown.past == SourcePast::kUnsure ? Continuity::kUnknown : found;
}

BatchFingerprint presumed_divergence(const BatchFingerprint& last,
                                     const SourcePartitionInfo& shown) {
  // A source that has lost records of its present epoch was restored, and has begun that epoch
  // anew: its end is merely how far it has written since.
  const bool by_epoch = epoch_ends_early(last, shown) && shown.leader_epoch != last.epoch;
  base::Offset from = by_epoch ? shown.epoch_end : shown.start;
  // It may also have begun that epoch anew, and have ended it since.
  if (shown.past == SourcePast::kGoneBack) from = std::min(from, shown.start);
  // The source begins inside of the batch that has shown the loss.
  if (shown.batch && shown.batch->base_offset < shown.start) {
    from = std::min(from, shown.batch->base_offset);
  }
  return {.end = std::clamp(from, base::Offset(0), last.end)};
}

}  // namespace moldau::links
