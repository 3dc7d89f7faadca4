#include "sim/scenario/replica_log.h"

#include <algorithm>

#include <fmt/core.h>

namespace moldau::sim {
namespace {

// Without a batch that only takes the offset before an empty log's start. Compaction changes the
// checksum of a batch from which it removes records.
std::vector<LoggedRecord> records_between(const ReplicaLog& log, base::Offset from,
                                          base::Offset upto, bool compacted) {
  std::vector<LoggedRecord> found;
  for (const LoggedRecord& one : log.records) {
    if (one.offset < from || one.offset >= upto) continue;
    found.push_back(one);
    const auto batch = log.checksums.find(one.offset);
    if (batch != log.checksums.end() && !compacted)
      found.back().key += std::to_string(batch->second);
  }
  return found;
}

void keep_offsets_of(const std::vector<LoggedRecord>& others, std::vector<LoggedRecord>& records) {
  std::erase_if(records, [&others](const LoggedRecord& one) {
    return !std::ranges::binary_search(others, one.offset, {}, &LoggedRecord::offset);
  });
}

}  // namespace

std::string not_a_prefix(const ReplicaLog& mirror, const ReplicaLog& source, bool compacted) {
  // A new leader's high watermark may lag behind what its predecessor has served.
  const base::Offset upto = std::min(mirror.end, source.end);
  std::vector<LoggedRecord> here = records_between(mirror, source.start, upto, compacted);
  std::vector<LoggedRecord> there = records_between(source, mirror.start, upto, compacted);
  if (compacted) {
    keep_offsets_of(there, here);
    keep_offsets_of(here, there);
  }
  if (here == there) return {};
  return fmt::format(
      "of its {} records and the source's {} below offset {}, the first {} are equal", here.size(),
      there.size(), upto.value(), std::ranges::mismatch(here, there).in1 - here.begin());
}

}  // namespace moldau::sim
