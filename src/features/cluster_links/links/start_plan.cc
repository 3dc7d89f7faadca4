#include "links/start_plan.h"

#include <algorithm>
#include <optional>

#include "links/settings_plan.h"
#include "links/stops.h"

namespace moldau::links {
namespace {

// The log start offsets with which the source began to take writes. It may never have had the
// records below, or have deleted them as a mirror, so the former writer may have their last copy.
// Nothing if they are unknown, as after a restore.
std::optional<Offsets> first_starts_of(const TopicState& source) {
  const HistoryState& history = source.history;
  if (!history.parent.empty()) {
    return history.log_starts.term == history.parent ? std::optional(history.log_starts.held)
                                                     : std::nullopt;
  }
  return history.restored ? std::nullopt : std::optional(Offsets());
}

}  // namespace

base::Offset first_copied(const PartitionReport& report, const CopyNote& note) {
  const bool has_gap = note.earlier_skips > 0 || !std::ranges::all_of(note.skips, &Skip::compacted);
  return has_gap ? report.log_start : std::max(report.log_start, note.owed_from);
}

StartPlan plan_starts(const LinkSpec& link, const LocalTopic& mirror, const Reports& reports,
                      const TopicState& source, const Offsets& log_starts, const OwnOffsets& own) {
  const std::optional<Offsets> first = first_starts_of(source);
  const std::string_view policy = mirror.get("cleanup.policy");
  const bool follows = first && !has_own_retention(link, mirror) &&
                       (policy.contains("delete") || !policy.contains("compact"));
  const std::vector<StoredNote> notes = notes_of(mirror, mirror.link());
  StartPlan plan;
  for (std::size_t i = 0; i < std::min(log_starts.size(), mirror.partitions()); ++i) {
    const PartitionReport* report = reports.of(mirror, i);
    if (report == nullptr || report->log_start < base::Offset(0) ||
        log_starts[i] <= report->log_start) {
      continue;
    }
    // The source has deleted nothing as the writer.
    if (follows && log_starts[i] <= offset_at(*first, i)) continue;
    base::Offset start = follows ? log_starts[i] : report->log_start;
    for (auto [at, end] = own.equal_range(i); at != end; ++at) {
      if (at->second >= report->log_start) start = std::min(start, at->second);
    }
    const base::Offset oldest = first_copied(*report, notes[i].note);
    plan.deletes = plan.deletes || start > oldest;
    plan.keeps = plan.keeps || log_starts[i] > std::max(start, oldest);
    if (start == report->log_start) continue;
    plan.starts.resize(mirror.partitions(), base::kNoOffset);
    plan.starts[i] = start;
  }
  return plan;
}

}  // namespace moldau::links
