// RecordScan reads ranges of partitions towards newer or older records, and keeps those that match.
// It says what to fetch and takes what was fetched. Fetches only go forward, so towards older
// records it reads windows, whose length follows what it finds. It holds at most about twice
// `limit` records, or four a partition, each cut to `bytes_max`. Pure; any one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "record/reader.h"
#include "web/internal/shown_record.h"
#include "wire/fetch_response.h"

namespace moldau::web {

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

  RecordScan(const std::vector<ScanRange>& ranges, ScanOptions wanted);

  // For each range of which no record waits. The one whose turn it is by time comes first.
  [[nodiscard]] std::vector<Ask> asks() const;
  // False when it brought nothing. An error ends the range.
  bool take(std::size_t lane, const wire::FetchResponse::PartitionData& fetched);
  // The schemas at which take() has stopped. Once they are fetched, asks() goes on from there.
  [[nodiscard]] std::set<serde::SchemaName> take_awaited() { return std::exchange(awaited_, {}); }
  [[nodiscard]] const std::string& undecoded() const { return choice_.undecoded(); }
  [[nodiscard]] bool met_unrated() const { return choice_.met_unrated(); }
  [[nodiscard]] const logformat::FieldFilter& fields() const { return options().fields; }
  [[nodiscard]] std::string doubt_of_fields() const { return choice_.doubt_of_fields(); }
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
    bool waits = false;    // for a schema of the record at `at`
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
  [[nodiscard]] const ScanOptions& options() const { return choice_.options(); }
  [[nodiscard]] bool is_full(const Lane& lane) const {
    return lane.waits || (!options().backward && lane.found.size() >= lane.keep);
  }

  RecordChoice choice_;
  std::vector<Lane> lanes_;
  record::CodecContexts contexts_;
  std::set<serde::SchemaName> awaited_;
};

// Where a scan goes on: an offset for each of its partitions, or none for one that was not seen.
using ScanCursor = std::vector<std::optional<base::Offset>>;
[[nodiscard]] std::string cursor_text(const ScanCursor& cursor);
[[nodiscard]] std::optional<ScanCursor> parse_cursor(std::string_view text);

}  // namespace moldau::web
