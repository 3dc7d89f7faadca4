#include "links/restored_term.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "config/link_history.h"
#include "links/stops.h"
#include "wire/link_commands.h"

namespace moldau::links {

bool has_restored_topics(const metadata::Image& image) {
  return std::ranges::any_of(linked_topics(image), [](const LocalTopic& topic) {
    return topic.settings().contains(config::kRestoredTermsKey);
  });
}

bool has_restored_producers(const LocalTopic& topic) {
  return topic.settings().contains(config::kRestoredProducersKey);
}

Plan stop_beyond_restore(const Situation& situation, const LinkSpec& link, const LocalTopic& mirror,
                         const Offsets& boundary) {
  if (mirror.link() != link.name) {
    TopicState next = mirror.next_step(Mirror{});
    next.link = link.name;
    return {.state = wire::link_word::kStarting, .changes = {mirror.change_to(next)}};
  }
  Change change = mirror.change();
  const std::vector<const PartitionReport*> reports = situation.reports->all_of(mirror);
  for (std::size_t i = 0; i < reports.size(); ++i) {
    const base::Offset from = offset_at(boundary, i);
    const base::Offset end = reports[i]->end;
    const StoredNote stored = note_of(mirror, mirror.source_id(), i);
    CopyNote note = stored.note;
    if (end <= from || (note.stop && is_loss(note.stop->kind))) continue;
    note.stop = Stop{.kind = StopKind::kLost,
                     .from = {.end = from},
                     .to = {.end = end, .epoch = note.epoch_at(end - 1)},
                     .time = situation.now,
                     .own_end = end};
    stored.replace(change, note);
  }
  if (!change.settings.empty()) {
    return {.state = wire::link_word::kStarting, .changes = {std::move(change)}};
  }
  return {.state = wire::link_word::kStopped,
          .problem =
              "The source was restored or is a copy, and lacks records that the mirror has. To "
              "make the mirror "
              "writable as it is, use moldau link failover. To move them into a side topic, and "
              "mirror the source again: moldau link rejoin " +
              link.name};
}

}  // namespace moldau::links
