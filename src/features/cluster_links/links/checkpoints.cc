// Reads the checkpoints of a merged topic, and moves them by the leaders' reports.
#include "links/checkpoints.h"

#include <algorithm>
#include <tuple>

namespace moldau::links {
namespace {

// False when the report has no news.
bool take_checkpoint(Checkpoint& known, const PullReport& pull) {
  Checkpoint told = pull.checkpoint.empty()
                        ? Checkpoint{.rejoins = known.rejoins, .last = {.end = pull.position}}
                        : Checkpoint::from(pull.checkpoint);
  told.complete_at = std::max(told.complete_at, known.complete_at);
  const auto order =
      std::tie(told.rejoins, told.last.end) <=> std::tie(known.rejoins, known.last.end);
  if (order < 0 || told == known || (order == 0 && pull.checkpoint.empty())) return false;
  known = told;
  return true;
}

// The peer's records behind the divergence are unread, so it has to keep their tombstones.
bool take_back(Checkpoint& known, const BatchFingerprint& diverged) {
  if (known.last.end <= diverged.end) return false;
  known.last = diverged;
  return true;
}

}  // namespace

std::vector<Checkpoint> checkpoints_of(const LocalTopic& topic, const Peer& peer) {
  std::vector<Checkpoint> all = read_checkpoints(topic.settings(), peer, topic.partitions());
  for (std::size_t i = 0; i < all.size(); ++i) {
    Checkpoint& one = all[i];
    const base::Offset offset = offset_at(peer.checkpoint, i);
    if (one.last.end != offset) one = {.rejoins = one.rejoins, .last = {.end = offset}};
  }
  return all;
}

Checkpoint resume_from(const Checkpoint& stored, const CopyNote& note, base::Offset own_end) {
  if (stored.rejoins >= note.rejoined.count && own_end >= stored.own_end) return stored;
  return {.rejoins = std::max(stored.rejoins, note.rejoined.count), .last = note.rejoined.from};
}

Offsets advance_checkpoints(Change& change, const Reports& reports, const LocalTopic& topic,
                            const Peer& peer, base::Timestamp now) {
  std::vector<Checkpoint> all = checkpoints_of(topic, peer);
  Offsets offsets;
  for (std::size_t first = 0; first < all.size(); first += kCheckpointsInSetting) {
    bool moved = false;
    for (std::size_t i = first; i < std::min(first + kCheckpointsInSetting, all.size()); ++i) {
      const PullReport* pull = pull_of(reports.of(topic, i), peer.link);
      const CopyNote note = note_of(topic, peer.topic_id, i).note;
      if (all[i].rejoins < note.rejoined.count) {
        all[i] = resume_from(all[i], note, all[i].own_end);
        moved = true;
      }
      if (const std::optional<Stop>& stop = note.stop; stop && is_loss(stop->kind)) {
        moved = take_back(all[i], stop->from) || moved;
      } else if (pull != nullptr && pull->source_id == peer.topic_id) {
        moved = take_checkpoint(all[i], *pull) || moved;
      }
      if (all[i].complete_at == base::Timestamp(0)) {
        all[i].complete_at = now;
        moved = true;
      }
      offsets.push_back(all[i].last.end);
    }
    if (moved) write_checkpoints(change, topic.settings(), peer, all, first);
  }
  return offsets;
}

base::Timestamp coarse_time(base::Timestamp time, std::int64_t retention_ms) {
  constexpr std::int64_t kStepMsMax = 3'600'000;
  constexpr std::int64_t kStepsInRetention = 16;
  const std::int64_t step =
      retention_ms < 0 ? kStepMsMax
                       : std::clamp<std::int64_t>(retention_ms / kStepsInRetention, 1, kStepMsMax);
  return base::Timestamp(time.value() / step * step);
}

}  // namespace moldau::links
