#include "links/former_table.h"

#include <optional>

namespace moldau::links {

bool has_compacted_tail(const LocalTopic& topic, const Reports& reports, const Offsets& boundary) {
  const std::optional<Compacted>& compacted = topic.stored().compacted;
  if (!compacted) return false;
  for (std::size_t i = 0; i < topic.partitions(); ++i) {
    const PartitionReport* report = reports.of(topic, i);
    if (report != nullptr && report->end <= offset_at(boundary, i)) continue;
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

Plan with_end_of_compaction(Plan plan, const LocalTopic& topic, const Reports& reports) {
  if (!plan.changes.empty() || topic.stored().compacted != Compacted()) return plan;
  Offsets ends;
  for (const PartitionReport* report : reports.all_of(topic)) ends.push_back(report->end);
  if (ends.empty() || !can_store(ends)) return plan;
  TopicState next = topic.stored();
  next.compacted = Compacted{.upto = ends};
  plan.changes.push_back(topic.change_to(next));
  return plan;
}

}  // namespace moldau::links
