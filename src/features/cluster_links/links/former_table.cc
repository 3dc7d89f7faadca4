#include "links/former_table.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "links/stops.h"

namespace moldau::links {

bool has_compacted_tail(const LocalTopic& topic, const Reports& reports, const Offsets& boundary) {
  const std::optional<Compacted>& compacted = topic.stored().history.compacted;
  const std::vector<StoredNote> notes = notes_of(topic, topic.link());
  for (std::size_t i = 0; i < topic.partitions(); ++i) {
    const PartitionReport* report = reports.of(topic, i);
    if (report != nullptr && report->end <= offset_at(boundary, i)) continue;
    // The log knows also of compaction that ended before anything noted it. But it takes a skipped
    // gap for compaction too.
    if (report != nullptr && report->compacted_upto > offset_at(boundary, i) &&
        std::ranges::none_of(notes[i].note.skips, [&](const Skip& skip) {
          return !skip.compacted && skip.to == report->compacted_upto;
        })) {
      return true;
    }
    if (!compacted) continue;
    if (compacted->upto.empty() || offset_at(compacted->upto, i) > offset_at(boundary, i)) {
      return true;
    }
  }
  return false;
}

bool has_compacted_tail(const LocalTopic& topic, const Reports& reports, const Plan& plan) {
  if (plan.changes.empty()) return false;
  const TopicState next = state_after(topic.settings(), plan.changes.front());
  const auto* saving = next.in<Saving>();
  return saving != nullptr && has_compacted_tail(topic, reports, saving->boundary);
}

std::optional<Change> mark_compaction_by_default(const LocalTopic& compacted) {
  if (compacted.settings().contains("cleanup.policy")) return std::nullopt;
  TopicState next = compacted.stored();
  if (next.history.compacted == Compacted() || !next.unreadable.empty()) return std::nullopt;
  next.history.compacted = Compacted();
  return compacted.change_to(next);
}

Plan with_end_of_compaction(Plan plan, const LocalTopic& topic, const Situation& situation) {
  if (!plan.changes.empty()) return plan;
  const config::Values& settings =
      topic.settings().contains("cleanup.policy") ? topic.settings() : situation.defaults;
  if (config::text_at(settings, "cleanup.policy").contains("compact")) {
    auto mark = has_state(topic.settings()) ? mark_compaction_by_default(topic) : std::nullopt;
    if (mark) plan.changes.push_back(std::move(*mark));
    return plan;
  }
  if (topic.stored().history.compacted != Compacted()) return plan;
  Offsets ends;
  for (const PartitionReport* report : situation.reports->all_of(topic))
    ends.push_back(report->end);
  if (ends.empty() || !can_store(ends)) return plan;
  TopicState next = topic.stored();
  next.history.compacted = Compacted{.upto = ends};
  plan.changes.push_back(topic.change_to(next));
  return plan;
}

}  // namespace moldau::links
