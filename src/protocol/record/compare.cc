#include "record/compare.h"

#include <algorithm>
#include <tuple>

#include "record/piecewise_reader.h"
#include "record/placeholder.h"

namespace moldau::record {
namespace {

bool are_comparable(const BatchHeader& a, const BatchHeader& b) {
  return a.base_offset < b.next_offset() && b.base_offset < a.next_offset() && !is_placeholder(a) &&
         !is_placeholder(b);
}

auto kept_by_compaction(const BatchHeader& header) {
  return std::tuple(header.base_offset, header.last_offset_delta, header.producer_id,
                    header.producer_epoch, header.base_sequence);
}

bool is_same_field(std::optional<base::Bytes> a, std::optional<base::Bytes> b) {
  return a && b ? std::ranges::equal(*a, *b) : a.has_value() == b.has_value();
}

bool shows_damage(const BatchView& batch) {
  return is_placeholder(batch.header()) || !batch.check_crc();
}

}  // namespace

bool is_as_written(const BatchHeader& header) {
  return header.record_count == std::int64_t{header.last_offset_delta} + 1 &&
         !header.attributes.delete_horizon();
}

Match compare(const BatchHeader& a, const BatchHeader& b) {
  if (!are_comparable(a, b)) return Match::kUnknown;
  if (kept_by_compaction(a) != kept_by_compaction(b)) return Match::kDifferent;
  if (a.crc == b.crc) return Match::kSame;
  return is_as_written(a) && is_as_written(b) ? Match::kDifferent : Match::kUnknown;
}

Match compare(const BatchView& a, const BatchView& b) {
  // The header that compaction leaves of a batch without records may fit another history too.
  if (!are_comparable(a.header(), b.header()) || a.header().record_count == 0 ||
      b.header().record_count == 0 || shows_damage(a) || shows_damage(b)) {
    return Match::kUnknown;
  }
  const Match by_headers = compare(a.header(), b.header());
  return by_headers == Match::kUnknown ? compare_records(a, b, {}) : by_headers;
}

Match compare_records(const BatchView& a, const BatchView& b, ComparedFields fields) {
  CodecContexts contexts_of_a;
  CodecContexts contexts_of_b;
  auto in_a = PiecewiseReader::open(a, contexts_of_a);
  auto in_b = PiecewiseReader::open(b, contexts_of_b);
  Match found = Match::kUnknown;
  if (!in_a || !in_b) return found;
  RecordView one;
  RecordView other;
  while ((one.offset < other.offset ? in_a->next(one) : in_b->next(other)).value_or(false)) {
    if (one.offset != other.offset) continue;
    if (!is_same_field(one.key, other.key) || !is_same_field(one.value, other.value) ||
        (fields.timestamps && one.timestamp != other.timestamp) ||
        (fields.headers && !std::ranges::equal(one.header_bytes, other.header_bytes))) {
      return Match::kDifferent;
    }
    found = Match::kSame;
  }
  return found;
}

Comparison compare_reads(std::span<const BatchView> a, std::span<const BatchView> b,
                         base::Offset upto) {
  Comparison found{.end = upto};
  found.damaged = std::ranges::any_of(a, shows_damage) || std::ranges::any_of(b, shows_damage);
  while (!a.empty() && !b.empty() && found.match == Match::kUnknown) {
    if (a.front().header().next_offset() > b.front().header().next_offset()) std::swap(a, b);
    found.end = std::max(a.front().header().next_offset(), b.front().header().base_offset);
    if (found.end > upto) break;
    found.match = compare(a.front(), b.front());
    a = a.subspan(1);
  }
  return found;
}

}  // namespace moldau::record
