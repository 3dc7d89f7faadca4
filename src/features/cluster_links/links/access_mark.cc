#include "links/access_mark.h"

#include <vector>

#include "links/continuity.h"

namespace moldau::links {

std::string MetadataPast::mark() const {
  if (epochs.empty()) return {};
  const raft::EpochSpan& last = epochs.back();
  return numbers_text({founded.value_or(base::kNoTimestamp).value(), last.epoch.value(),
                       last.start.value(), last.end.value(),
                       last.began.value_or(base::kNoTimestamp).value()});
}

SourcePast MetadataPast::judge(std::string_view mark) const {
  if (mark.empty() || epochs.empty()) return SourcePast::kKept;
  const std::vector<std::int64_t> numbers = numbers_in(mark);
  if (numbers.size() < 5 || numbers[1] > INT32_MAX) return SourcePast::kGoneBack;
  if (founded && numbers[0] >= 0 && founded->value() != numbers[0]) return SourcePast::kAnotherLog;
  raft::EpochSpan seen{.epoch = base::LeaderEpoch(static_cast<std::int32_t>(numbers[1])),
                       .start = base::Offset(numbers[2]),
                       .end = base::Offset(numbers[3])};
  if (numbers[4] >= 0) seen.began = base::Timestamp(numbers[4]);
  const bool parted = epochs.back().end < seen.end || raft::find_conflict({seen}, epochs);
  return parted ? SourcePast::kGoneBack : SourcePast::kKept;
}

std::string QuorumReach::mark() const {
  return numbers_text({epoch.value(), end.value()}) + ";" + cluster_id;
}

std::string QuorumReach::mark_of_loss() const {
  return QuorumReach{.cluster_id = cluster_id, .end = base::Offset(kStoredNumberMax)}.mark();
}

SourcePast QuorumReach::judge(std::string_view mark) const {
  const std::size_t split = mark.find(';');
  const std::vector<std::int64_t> numbers = numbers_in(mark.substr(0, split));
  if (numbers.size() < 2 || mark.substr(split + 1) != cluster_id) return SourcePast::kKept;
  const bool behind = epoch.value() < numbers[0] || end.value() < numbers[1];
  return behind ? SourcePast::kGoneBack : SourcePast::kKept;
}

}  // namespace moldau::links
