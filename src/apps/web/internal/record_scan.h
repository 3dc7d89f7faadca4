// RecordScan reads ranges of partitions towards newer or older records, and keeps those that match.
// It says what to fetch and takes what was fetched. Fetches only go forward, so towards older
// records it reads windows, whose length follows what it finds. It holds at most about twice
// `limit` records, or four a partition, each cut to `bytes_max`. Pure; any one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "record/reader.h"
#include "wire/fetch_response.h"

namespace moldau::web {

inline constexpr std::size_t kShownHeadersMax = 32;
// Of a key, and of all headers of a record together.
inline constexpr std::size_t kShownKeyBytesMax = 2048;

struct ShownBytes {
  std::string first;
  std::size_t size = 0;  // of all
};

struct ShownHeader {
  std::string key;
  std::optional<ShownBytes> value;
};

struct ShownRecord {
  base::PartitionIndex partition;
  base::Offset offset;
  base::Timestamp time;
  std::optional<ShownBytes> key;
  std::optional<ShownBytes> value;
  std::vector<ShownHeader> headers;
  std::size_t header_count = 0;
};

struct ScanOptions {
  bool backward = true;
  std::size_t limit = 50;
  std::size_t bytes_max = 4096;  // of a value
  std::string text;              // in the key, the value or a header; in lower case
  std::optional<std::string> key;

  [[nodiscard]] bool filters() const { return !text.empty() || key.has_value(); }
};

// From `from` on and before `to`.
struct ScanRange {
  base::PartitionIndex partition;
  base::Offset from;
  base::Offset to;
};

class RecordScan {
 public:
  struct Ask {
    std::size_t lane = 0;  // the place of its range
    base::Offset offset;
    std::int32_t bytes = 0;
  };

  RecordScan(const std::vector<ScanRange>& ranges, ScanOptions options);

  // For each range of which no record waits. The one whose turn it is by time comes first.
  [[nodiscard]] std::vector<Ask> asks() const;
  // False when it brought nothing. An error ends the range.
  bool take(std::size_t lane, const wire::FetchResponse::PartitionData& fetched);
  // Retention has passed the range's beginning. False when that explains nothing.
  bool begins_at(std::size_t lane, base::Offset start);
  void fail(std::size_t lane, std::string why);

  // The next record by time. Without a filter there is none while a range has to be fetched; with
  // one, waiting for a match in each range could take for ever.
  [[nodiscard]] std::optional<ShownRecord> pop();
  // What has not been popped or passed over.
  [[nodiscard]] ScanRange rest(std::size_t lane) const;
  [[nodiscard]] std::int64_t offsets_left() const;
  [[nodiscard]] const std::string& failure(std::size_t lane) const { return lanes_[lane].failure; }

 private:
  struct Lane {
    ScanRange unread;
    std::deque<ShownRecord> ready;  // in the order of the scan
    // The window that is being read, from `begin` to `unread.to`.
    base::Offset begin;
    base::Offset at;
    std::deque<ShownRecord> found;
    bool dropped = false;  // it has older matches than `found`
    std::size_t window_bytes = 0;
    std::int64_t span = 0;
    base::Offset crowded = base::kNoOffset;  // where the last window was given up as too long
    std::size_t keep = 0;
    std::int32_t fetch_bytes = 0;
    base::Timestamp reached = base::kNoTimestamp;
    std::string failure;

    [[nodiscard]] bool wants_fetch() const {
      return ready.empty() && failure.empty() && unread.from < unread.to;
    }
  };

  void open_window(Lane& lane) const;
  void close_window(Lane& lane) const;
  [[nodiscard]] record::Result<void> read_batches(
      Lane& lane, const wire::FetchResponse::PartitionData& fetched);
  [[nodiscard]] record::Result<void> read_batch(Lane& lane, const record::BatchView& batch);
  [[nodiscard]] bool matches(const record::RecordView& record);
  [[nodiscard]] bool is_full(const Lane& lane) const {
    return !options_.backward && lane.found.size() >= lane.keep;
  }

  ScanOptions options_;
  std::vector<Lane> lanes_;
  record::CodecContexts contexts_;
  std::string lowered_;
};

// Where a scan goes on: an offset for each of its partitions, or none for one that was not seen.
using ScanCursor = std::vector<std::optional<base::Offset>>;
[[nodiscard]] std::string cursor_text(const ScanCursor& cursor);
[[nodiscard]] std::optional<ScanCursor> parse_cursor(std::string_view text);

}  // namespace moldau::web
