#include "links/inheritance.h"

#include <algorithm>

#include "links/stops.h"
#include "links/succession.h"

namespace moldau::links {
namespace {

std::string inherited_key(const SourceTopic& source) {
  return std::string(kInheritedPrefix) + source.id.to_string();
}

// No further than the term at that place reaches in the source's log. Empty when that is not known.
std::string within_term(Offsets offsets, const Lineage& lineage, std::size_t place) {
  // A source that is still a mirror may yet be promoted anywhere.
  if (place + 1 >= lineage.terms().size()) return {};
  const Offsets ends = lineage.end_of(place).value_or(Offsets());
  offsets.resize(std::min(offsets.size(), ends.size()));
  for (std::size_t i = 0; i < offsets.size(); ++i) offsets[i] = std::min(offsets[i], ends[i]);
  return config::offsets_text(offsets).value_or("");
}

}  // namespace

void note_inherited(Change& change, const LocalTopic& local, const SourceTopic& source,
                    const Offsets& checkpoint) {
  const Lineage theirs = lineage_of(source);
  std::string value;
  for (std::size_t place = 0; place < theirs.terms().size(); ++place) {
    const Term& term = theirs.terms()[place];
    // What the source has written itself is what it may lose, and write anew.
    if (term.topic_id() == source.id) break;
    const std::string held = within_term(checkpoint, theirs, place);
    if (!held.empty()) value = term.id + ";" + held;
  }
  update(change, local.settings(), inherited_key(source), value);
}

void note_rejoin_floor(Change& change, const LocalTopic& local, const SourceTopic& source) {
  const std::vector<std::string_view> fields =
      config::fields_of(local.get(inherited_key(source)), ';');
  bool lost = false;
  for (std::size_t i = 0; fields.size() == 2 && !lost && i < local.partitions(); ++i) {
    const std::optional<Stop> stop = note_of(local, source.id, i).note.stop;
    lost = stop && is_loss(stop->kind);
  }
  std::string floor;
  if (lost) {
    const Lineage theirs = lineage_of(source);
    const std::optional<std::size_t> place = theirs.place_of(fields[0]);
    if (place && theirs.last().topic_id() == source.id) {
      floor = within_term(config::offsets_of(fields[1]), theirs, *place);
    }
  }
  update(change, local.settings(), rejoin_floor_key(source.id), floor);
}

}  // namespace moldau::links
