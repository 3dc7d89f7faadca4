#include "link_state/disputed_range.h"

#include <algorithm>

namespace moldau::links {

void add_dispute(TopicState& next, std::size_t partition, Dispute more) {
  if (more.from >= more.upto) return;
  const Dispute known = dispute_of(next, partition);
  if (known.from < known.upto) {
    more = {.from = std::min(more.from, known.from), .upto = std::max(more.upto, known.upto)};
  }
  for (Offsets* list : {&next.history.disputed_from, &next.history.disputed_upto}) {
    if (list->size() <= partition) list->resize(partition + 1, base::Offset(0));
  }
  next.history.disputed_from[partition] = more.from;
  next.history.disputed_upto[partition] = more.upto;
}

Dispute dispute_of(const TopicState& state, std::size_t partition) {
  return {.from = offset_at(state.history.disputed_from, partition),
          .upto = offset_at(state.history.disputed_upto, partition)};
}

void take_disputes(TopicState& next, const TopicState& other) {
  for (std::size_t i = 0; i < other.history.disputed_upto.size(); ++i) {
    add_dispute(next, i, dispute_of(other, i));
  }
  if (!other.history.lineage || other.history.lineage->last().id != other.history.term) return;
  // A mirror that had stopped for a loss begins its term there, below its own ends.
  const Offsets& starts = other.history.lineage->last().starts;
  for (std::size_t i = 0; i < starts.size(); ++i) {
    add_dispute(next, i, {.from = starts[i], .upto = offset_at(other.history.ends, i)});
  }
}

}  // namespace moldau::links
