#include "link_verify/comparison.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "record/control.h"
#include "record/piecewise_reader.h"

namespace moldau::link_verify {
namespace {

// The digests never leave the process, and only have to tell records apart.
constexpr base::SipKey kDigestKey{};

Digest digest_of(const record::BatchHeader& header, const record::RecordView& record,
                 base::ProducerId holder) {
  const auto part = [](const std::optional<base::Bytes>& bytes) {
    return bytes ? base::sip_hash(kDigestKey, *bytes).low : 0;
  };
  const std::array<std::uint64_t, 5> parts = {
      part(record.key), part(record.value), part(record.header_bytes),
      std::bit_cast<std::uint64_t>(record.timestamp.value()),
      header.attributes.control() ? 1U : 0U};
  Digest digest{.offset = record.offset,
                .content = base::sip_hash(kDigestKey, std::as_bytes(std::span(parts))).low,
                .is_tombstone = !record.value,
                .is_marker = header.attributes.control(),
                .version = links::version_of(header, holder),
                .time = record.timestamp};
  digest.origin_offset = digest.version.end - (header.next_offset() - record.offset);
  if (record.key) digest.key = base::sip_hash(kDigestKey, *record.key);
  digest.is_abort_marker = digest.is_marker && record.key &&
                           record::parse_control_key(*record.key) == record::ControlType::kAbort;
  return digest;
}

void keep_first(Outcome& outcome, Difference found) {
  const auto place = [](const Difference& one) {
    const bool at_source = one.source_offset >= base::Offset(0);
    return std::pair(at_source ? one.source_offset : one.offset, one.offset);
  };
  if (!outcome.difference || place(found) < place(*outcome.difference)) {
    outcome.difference = std::move(found);
  }
}

}  // namespace

void Dropped::add(base::Offset offset, base::Timestamp time) {
  add({.records = 1,
       .first = offset,
       .last = offset,
       .newest = time < base::Timestamp(0) ? base::Timestamp(INT64_MAX) : time});
}

void Dropped::add(const Dropped& other) {
  records += other.records;
  first = std::min(first, other.first);
  last = std::max(last, other.last);
  newest = std::max(newest, other.newest);
}

std::expected<std::vector<Digest>, std::string> digests_of(const links::Batches& batches,
                                                           base::Offset from,
                                                           base::ProducerId holder,
                                                           record::CodecContexts& contexts) {
  std::vector<Digest> digests;
  for (const record::BatchView& batch : batches) {
    auto reader = record::PiecewiseReader::open(batch, contexts);
    for (record::RecordView record;;) {
      const auto more = reader ? reader->next(record) : std::unexpected(reader.error());
      if (!more) {
        return std::unexpected("The records of the batch at offset " +
                               std::to_string(batch.header().base_offset.value()) +
                               " cannot be read.");
      }
      if (!*more) break;
      if (record.offset >= from) digests.push_back(digest_of(batch.header(), record, holder));
    }
  }
  return digests;
}

void LogComparison::add(Side side, const std::vector<Digest>& digests, Extent read) {
  Unmatched& added = side == Side::kSource ? source_ : copy_;
  added.digests.insert(added.digests.end(), digests.begin(), digests.end());
  added.read = read;
  const base::Offset upto = std::min(source_.read.end, copy_.read.end);
  const auto next = [upto](const Unmatched& of) {
    return of.digests.empty() ? upto : std::min(of.digests.front().offset, upto);
  };
  while (!outcome_.difference && std::min(next(source_), next(copy_)) < upto) {
    const base::Offset at = std::min(next(source_), next(copy_));
    const bool there = next(source_) == at;
    const bool here = next(copy_) == at;
    const int records = (there ? source_ : copy_).digests.front().is_marker ? 0 : 1;
    if (there && here && source_.digests.front().content == copy_.digests.front().content) {
      outcome_.compared += records;
    } else if (there && here) {
      outcome_.difference = {at, at, "The two have different records."};
    } else if (at < (there ? copy_ : source_).read.start) {
      outcome_.deleted += records;
      if (there && records > 0) outcome_.dropped.add(at, source_.digests.front().time);
    } else if (there) {
      outcome_.difference = {at, base::kNoOffset, "The source has a record that the copy lacks."};
    } else if (copy_.digests.front().is_abort_marker) {
      // The link has put it in the place of a marker that the source has compacted away.
      ++outcome_.deleted;
    } else {
      outcome_.difference = {base::kNoOffset, at, "The copy has a record that the source lacks."};
    }
    if (there) source_.digests.pop_front();
    if (here) copy_.digests.pop_front();
  }
}

void TableComparison::add(Side side, const std::vector<Digest>& digests) {
  for (const Digest& digest : digests) {
    // Compaction keeps every record without a key, so its content stands in for one.
    Key& key = keys_[digest.key.value_or(base::Hash128{.low = digest.content})];
    key.is_keyless = !digest.key;
    (side == Side::kSource ? key.source : key.copy) = {
        .offset = digest.offset,
        .content = digest.content,
        .version = digest.version,
        .time = digest.time,
        .is_live = key.is_keyless || !digest.is_tombstone};
  }
}

Difference TableComparison::Key::difference() const {
  const char* what = "The two have different last records for the key.";
  if (!source.is_live) what = "The copy has a value for the key, and the source has none.";
  if (!copy.is_live) what = "The source has a value for the key, and the copy has none.";
  if (is_keyless) what = "The source has a record without a key that the copy lacks.";
  return {.source_offset = source.offset, .offset = copy.offset, .what = what};
}

Outcome TableComparison::of_mirror(Extent source, Extent copy) const {
  Outcome outcome;
  for (const auto& [hash, key] : keys_) {
    const bool same =
        key.source.offset == key.copy.offset && key.source.content == key.copy.content;
    if (same || (!key.source.is_live && !key.copy.is_live)) {
      ++outcome.compared;
    } else if (key.source.offset >= copy.end || key.copy.offset >= source.end) {
      ++outcome.behind;
    } else if (key.copy.offset == base::kNoOffset && key.source.offset < copy.start) {
      ++outcome.deleted;
      outcome.dropped.add(key.source.offset, key.source.time);
    } else if (key.source.offset == base::kNoOffset &&
               (key.copy.offset < source.start || key.is_keyless)) {
      // Apache Kafka's compaction removes records without a key.
      ++outcome.deleted;
    } else {
      keep_first(outcome, key.difference());
    }
  }
  return outcome;
}

Outcome TableComparison::of_merge(Extent source, Extent copy, base::Offset copied,
                                  base::ProducerId source_origin) const {
  Outcome outcome;
  for (const auto& [hash, key] : keys_) {
    const bool there = key.source.offset != base::kNoOffset;
    const bool here = key.copy.offset != base::kNoOffset;
    // The source cannot lack what it has written itself, unless it has lost it.
    const bool from_source =
        here && key.copy.version.origin == source_origin && key.copy.version.end <= source.end;
    if (key.source.is_live ? key.source.content == key.copy.content : !key.copy.is_live) {
      ++outcome.compared;
    } else if (key.source.offset >= copied) {
      ++outcome.behind;
    } else if (here && !from_source && !key.is_keyless &&
               (!there || key.source.version < key.copy.version)) {
      ++outcome.newer_here;
    } else if (!here && copy.start > base::Offset(0)) {
      ++outcome.deleted;
      outcome.dropped.add(key.source.offset, key.source.time);
    } else if (!there && (key.copy.version.end <= source.start || key.is_keyless)) {
      ++outcome.deleted;
    } else {
      keep_first(outcome, key.difference());
    }
  }
  return outcome;
}

}  // namespace moldau::link_verify
