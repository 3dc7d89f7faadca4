// Windows, matches and the order of a scan.
#include "web/internal/record_scan.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <tuple>
#include <utility>

#include "base/number_text.h"
#include "base/result.h"
#include "record/control.h"
#include "record/piecewise_reader.h"

namespace moldau::web {
namespace {

constexpr std::int32_t kFirstFetchBytes = 64 << 10;
constexpr std::int32_t kScanFetchBytesMax = 1 << 20;
// A window that has grown across a gap of compaction may reach far into what is dense.
constexpr std::size_t kWindowBytesMax = std::size_t{3} << 20;
constexpr std::int64_t kWindowSpanMax = std::int64_t{1} << 40;
constexpr int kCursorBase = 36;

// Says for each batch of a response, in order, whether its transaction was aborted.
class AbortedBatches {
 public:
  explicit AbortedBatches(const wire::FetchResponse::PartitionData& fetched) {
    if (fetched.aborted_transactions) coming_ = *fetched.aborted_transactions;
    std::ranges::sort(coming_, std::ranges::greater(),
                      &wire::FetchResponseAbortedTransaction::first_offset);
  }

  record::Result<bool> hold(const record::BatchView& batch) {
    const record::BatchHeader& header = batch.header();
    for (; !coming_.empty() && coming_.back().first_offset <= header.last_offset();
         coming_.pop_back()) {
      producers_.insert(coming_.back().producer_id);
    }
    if (!header.attributes.transactional() || !producers_.contains(header.producer_id))
      return false;
    if (!header.attributes.control()) return true;
    const auto marker = TRY(record::read_end_txn(header, batch.body()));
    if (marker && !marker->committed) producers_.erase(header.producer_id);
    return true;
  }

 private:
  std::vector<wire::FetchResponseAbortedTransaction> coming_;  // the earliest one last
  std::set<base::ProducerId> producers_;
};

}  // namespace

RecordScan::RecordScan(const std::vector<ScanRange>& ranges, ScanOptions wanted)
    : choice_(std::move(wanted)) {
  for (const ScanRange& range : ranges) {
    Lane& lane = lanes_.emplace_back();
    lane.unread = {.partition = range.partition, .from = range.from, .to = range.to};
    lane.keep =
        std::min(options().limit, std::max<std::size_t>(4, 2 * options().limit / ranges.size()));
    lane.span = options().filters() ? 1024 : static_cast<std::int64_t>(lane.keep);
    lane.fetch_bytes = kFirstFetchBytes;
    open_window(lane);
  }
}

void RecordScan::open_window(Lane& lane) const {
  lane.begin = lane.unread.from;
  if (options().backward) lane.begin = std::max(lane.begin, lane.unread.to - lane.span);
  lane.at = lane.begin;
  lane.found.clear();
  lane.dropped = false;
  lane.window_bytes = 0;
}

void RecordScan::close_window(Lane& lane) const {
  if (!options().backward) {
    lane.unread.from = lane.at;
  } else {
    const base::Offset before = lane.unread.to;
    lane.unread.to = lane.dropped ? lane.found.front().offset : lane.begin;
    std::ranges::reverse(lane.found);
    if (lane.dropped) {
      lane.span = 2 * (before - lane.unread.to);
    } else if (lane.window_bytes < kWindowBytesMax / 4) {
      lane.span = std::min(4 * lane.span, kWindowSpanMax);
      const std::int64_t half = (lane.unread.to - lane.crowded) / 2;
      if (lane.crowded != base::kNoOffset && std::cmp_greater(half, lane.keep)) {
        lane.span = std::min(lane.span, half);
      }
    }
  }
  if (lane.found.size() >= lane.keep) lane.keep = std::min(options().limit, 2 * lane.keep);
  lane.ready = std::exchange(lane.found, {});
  open_window(lane);
}

std::vector<RecordScan::Ask> RecordScan::asks() const {
  std::vector<Ask> asks;
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    if (lanes_[i].wants_fetch()) asks.push_back({i, lanes_[i].at, lanes_[i].fetch_bytes});
  }
  std::ranges::sort(asks, {}, [this](const Ask& ask) {
    const std::int64_t time = std::max<std::int64_t>(-1, lanes_[ask.lane].reached.value());
    return std::tuple(time >= 0, options().backward ? -time : time, ask.lane);
  });
  return asks;
}

bool RecordScan::take(std::size_t index, const wire::FetchResponse::PartitionData& fetched) {
  Lane& lane = lanes_[index];
  const base::Offset before = lane.at;
  if (const auto read = read_batches(lane, fetched); !read) {
    fail(index, "the batch at offset " + std::to_string(lane.at.value()) +
                    " cannot be read: " + read.error().message);
    return true;
  }
  if (std::exchange(lane.waits, false)) return true;
  // The log was cut since its end was asked for.
  if (lane.at == before && fetched.high_watermark <= before) lane.at = lane.unread.to;
  const bool moved = lane.at != before;
  if (lane.at < lane.unread.to && !is_full(lane)) {
    lane.fetch_bytes = std::min(4 * lane.fetch_bytes, kScanFetchBytesMax);
  }
  const std::int64_t left = lane.unread.to - lane.at;
  if (!options().backward || left <= 0) {
    close_window(lane);
  } else if (lane.window_bytes > kWindowBytesMax && std::cmp_greater(left, 2 * lane.keep)) {
    lane.span = left / 2;
    lane.crowded = lane.at;
    open_window(lane);
  }
  return moved;
}

record::Result<void> RecordScan::read_batches(Lane& lane,
                                              const wire::FetchResponse::PartitionData& fetched) {
  if (!fetched.records) return {};
  record::BatchIterator batches(fetched.records->flatten());
  AbortedBatches aborted(fetched);
  while (lane.at < lane.unread.to && !is_full(lane)) {
    const auto batch = TRY(batches.next());
    if (!batch) break;
    TRY(batch->check_crc());
    const record::BatchHeader& header = batch->header();
    const bool hidden = TRY(aborted.hold(*batch)) || header.attributes.control();
    if (header.next_offset() <= lane.at) continue;
    if (!hidden) TRY(read_batch(lane, *batch));
    if (!is_full(lane)) lane.at = std::min(header.next_offset(), lane.unread.to);
    lane.reached = header.max_timestamp;
  }
  if (!lane.waits) lane.window_bytes += batches.position();
  return {};
}

record::Result<void> RecordScan::read_batch(Lane& lane, const record::BatchView& batch) {
  auto reader = TRY(record::PiecewiseReader::open(batch, contexts_));
  record::RecordView record;
  while (!is_full(lane) && TRY(reader.next(record)) && record.offset < lane.unread.to) {
    if (record.offset < lane.at) continue;
    auto shown = choice_.take(lane.unread.partition, record);
    if (const auto& schema = choice_.awaited()) {
      awaited_.insert(*schema);
      lane.waits = true;
      break;
    }
    lane.at = record.offset + 1;
    if (!shown) continue;
    lane.found.push_back(std::move(*shown));
    if (lane.found.size() <= lane.keep) continue;
    lane.found.pop_front();
    lane.dropped = true;
  }
  return {};
}

bool RecordScan::begins_at(std::size_t index, base::Offset start) {
  Lane& lane = lanes_[index];
  if (start <= lane.at) return false;
  lane.unread.from = std::min(start, lane.unread.to);
  open_window(lane);
  return true;
}

void RecordScan::fail(std::size_t lane, std::string why) { lanes_[lane].failure = std::move(why); }

std::optional<ShownRecord> RecordScan::pop() {
  Lane* next = nullptr;
  for (Lane& lane : lanes_) {
    if (lane.wants_fetch() && !options().filters()) return std::nullopt;
    if (lane.ready.empty()) continue;
    const bool sooner = next == nullptr ||
                        (options().backward ? lane.ready.front().time > next->ready.front().time
                                            : lane.ready.front().time < next->ready.front().time);
    if (sooner) next = &lane;
  }
  if (next == nullptr) return std::nullopt;
  ShownRecord record = std::move(next->ready.front());
  next->ready.pop_front();
  return record;
}

ScanRange RecordScan::rest(std::size_t index) const {
  const Lane& lane = lanes_[index];
  ScanRange range = lane.unread;
  if (lane.ready.empty()) return range;
  if (options().backward) {
    range.to = lane.ready.front().offset + 1;
  } else {
    range.from = lane.ready.front().offset;
  }
  return range;
}

std::int64_t RecordScan::offsets_left() const {
  std::int64_t left = 0;
  for (std::size_t lane = 0; lane < lanes_.size(); ++lane) left += rest(lane).to - rest(lane).from;
  return left;
}

std::string cursor_text(const ScanCursor& cursor) {
  std::string text;
  for (const std::optional<base::Offset>& offset : cursor) {
    if (!text.empty()) text += '.';
    if (!offset) {
      text += '_';
      continue;
    }
    std::array<char, 16> digits{};
    text.append(digits.data(),
                std::to_chars(digits.begin(), digits.end(), offset->value(), kCursorBase).ptr);
  }
  return text;
}

std::optional<ScanCursor> parse_cursor(std::string_view text) {
  ScanCursor cursor;
  for (bool more = true; more;) {
    const std::string_view word = text.substr(0, text.find('.'));
    more = word.size() < text.size();
    text.remove_prefix(word.size() + (more ? 1 : 0));
    cursor.emplace_back();
    if (word == "_") continue;
    const auto offset = base::parse_integer<std::int64_t, kCursorBase>(word, 0);
    if (!offset) return std::nullopt;
    cursor.back() = base::Offset(*offset);
  }
  return cursor;
}

}  // namespace moldau::web
