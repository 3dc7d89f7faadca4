#include "sql/internal/blame.h"

#include <algorithm>

#include "base/result.h"

namespace moldau::sql::internal {
namespace {

// On each side of the record that failed, and in all other partitions together.
constexpr std::int64_t kSampleOffsets = 10'000;
// A query that selects few records may meet only bad ones.
constexpr std::uint64_t kChanceFailuresMax = 9;

Result<std::vector<Range>> sample_around(const Row& row, Source& source,
                                         const base::TopicName& stream) {
  const Offsets starts = TRY(source.starts(stream));
  const Offsets ends = TRY(source.ends(stream));
  std::vector<Range> ranges;
  for (std::size_t i = 0; i < std::min(starts.size(), ends.size()); ++i) {
    const base::PartitionIndex partition(static_cast<std::int32_t>(i));
    const bool own = partition == row.partition;
    const base::Offset middle = own ? row.record.offset : ends[i];
    const std::int64_t reach = own ? kSampleOffsets : kSampleOffsets / std::ssize(ends) + 1;
    ranges.push_back({.partition = partition,
                      .from = std::max(starts[i], middle - reach),
                      .end = std::min(ends[i], middle + reach)});
  }
  return ranges;
}

}  // namespace

Result<Blame> blame_for(const Row& failed, Source& source, Query& query, Output& scratch) {
  std::vector<Range> ranges = TRY(sample_around(failed, source, query.stream()));
  const std::unique_ptr<Reader> reader = source.read(query.stream(), std::move(ranges));
  std::uint64_t failures = 0;
  std::uint64_t left_out = 0;
  for (bool last = false; !last;) {
    const Chunk chunk = TRY(reader->next());
    last = chunk.last;
    for (const Row& row : chunk.rows) {
      scratch.clear();
      const Result<void> made = scratch.add_rows_of(row);
      if (scratch.query_has_worked()) return Blame::kRecords;
      if (!made && made.error().kind != ErrorKind::kRecord) return std::unexpected(made.error());
      if (made && scratch.records().empty()) ++left_out;
      if (!made && !made.error().surely_of_record) ++failures;
    }
  }
  return failures > std::min(left_out, kChanceFailuresMax) ? Blame::kQuery : Blame::kThisRecord;
}

}  // namespace moldau::sql::internal
