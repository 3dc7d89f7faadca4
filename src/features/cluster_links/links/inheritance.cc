#include "links/inheritance.h"

#include <algorithm>

#include "links/stops.h"
#include "links/succession.h"

namespace moldau::links {
namespace {

// No further than the term at that place reaches in the source's log. Empty when that is not known.
Offsets within_term(Offsets offsets, const PromotionHistory& lineage, std::size_t place) {
  // A source that is still a mirror may yet be promoted anywhere.
  if (place + 1 >= lineage.terms().size()) return {};
  const Offsets ends = lineage.end_of(place).value_or(Offsets());
  offsets.resize(std::min(offsets.size(), ends.size()));
  for (std::size_t i = 0; i < offsets.size(); ++i) offsets[i] = std::min(offsets[i], ends[i]);
  return offsets;
}

}  // namespace

void note_inherited(TopicState& next, const SourceTopic& source, const Offsets& checkpoint) {
  const PromotionHistory theirs = promotion_history_of(source);
  next.merge.inherited.erase(source.id.to_string());
  for (std::size_t place = 0; place < theirs.terms().size(); ++place) {
    const Term& term = theirs.terms()[place];
    // What the source has written itself is what it may lose, and write anew.
    if (term.topic_id() == source.id) break;
    const Offsets held = within_term(checkpoint, theirs, place);
    if (!held.empty()) next.merge.inherited[source.id.to_string()] = {term.id, held};
  }
}

void note_rejoin_floor(TopicState& next, const LocalTopic& local, const SourceTopic& source) {
  const std::string id = source.id.to_string();
  next.merge.rejoin_floors.erase(id);
  const auto inherited = next.merge.inherited.find(id);
  if (inherited == next.merge.inherited.end()) return;
  bool lost = false;
  for (std::size_t i = 0; !lost && i < local.partitions(); ++i) {
    const std::optional<Stop> stop = note_of(local, source.id, i).note.stop;
    lost = stop && is_loss(stop->kind);
  }
  if (!lost) return;
  const PromotionHistory theirs = promotion_history_of(source);
  const std::optional<std::size_t> place = theirs.place_of(inherited->second.term);
  if (place && theirs.last().topic_id() == source.id) {
    next.merge.rejoin_floors[id] = within_term(inherited->second.held, theirs, *place);
  }
}

}  // namespace moldau::links
