#include "links/stops.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "links/disputes.h"
#include "links/unreadable.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

// As the boundary of a partition that has not diverged. It is short, and no log is so long.
constexpr base::Offset kBeyondAnyLog(99'999'999'999'999);

std::string_view stop_word(StopKind kind) {
  if (is_loss(kind)) return wire::stop_word::kLost;
  return kind == StopKind::kGap ? wire::stop_word::kGap : wire::stop_word::kCompacted;
}

bool is_pulled_by(const LocalTopic& topic, std::string_view link) {
  if (topic.state() == config::LinkState::kOpen) return topic.peer(link).has_value();
  return config::is_copying(topic.state()) && topic.link() == link;
}

Change skip_gaps(const LocalTopic& topic, std::string_view link) {
  Change change = topic.change();
  for (const StoredNote& stored : notes_of(topic, link)) {
    const std::optional<Stop>& stop = stored.note.stop;
    if (!stop || is_loss(stop->kind)) continue;
    CopyNote next = stored.note;
    next.skip(*stop);
    stored.replace(change, next);
  }
  return change;
}

std::expected<Change, std::string> rejoin_source(const LocalTopic& topic, std::string_view link) {
  const bool merges = topic.state() == config::LinkState::kOpen;
  Change change = topic.change();
  Offsets boundary;
  Offsets shown;
  for (const StoredNote& stored : notes_of(topic, link)) {
    const std::optional<Stop>& stop = stored.note.stop;
    const bool lost = stop && is_loss(stop->kind);
    const BatchFingerprint from = lost ? stop->from : BatchFingerprint{.end = kBeyondAnyLog};
    boundary.push_back(from.end);
    // Without a common batch or epochs it is merely where the source's log begins.
    const bool proved = lost && (from.identifies() || !stored.note.epochs.empty());
    shown.push_back(proved ? from.end : base::Offset(0));
    if (!lost) continue;
    CopyNote next = stored.note;
    next.stop.reset();
    next.last = {};
    next.witness = {};
    next.owed_from = std::min(next.owed_from, from.end);
    std::erase_if(next.epochs, [&](const auto& one) { return one.from >= from.end; });
    if (merges) next.rejoined = {next.rejoined.count + 1, from, stop->own_end};
    stored.replace(change, next);
  }
  if (topic.stored().merge.merged == Merged::kAsUnion) {
    TopicState next = topic.stored();
    note_disputes(next, topic, link);
    topic.write(change, next);
  }
  if (merges || change.settings.empty()) return change;
  if (!can_store(boundary)) {
    return std::unexpected("The mirror " + topic.name() +
                           " has too many partitions to note where they are cut. Delete it to "
                           "copy it afresh, or keep it with moldau link failover.");
  }
  // The steps of failing back save what the source has lost, and cut it off.
  topic.write(change,
              topic.next_step(Saving{.boundary = boundary, .shown = shown, .rejoins = true}));
  return change;
}

}  // namespace

StoredNote note_of(const LocalTopic& topic, base::TopicId source_id, std::size_t partition) {
  const bool merges = topic.state() == config::LinkState::kOpen;
  StoredNote stored = read_note(topic.settings(), source_id, partition, merges);
  if (!stored.text.empty() || partition == 0) return stored;
  // A partition that was added after the link began has no records from before the link.
  const CopyNote first = read_note(topic.settings(), source_id, 0, merges).note;
  if (first.owed_from >= base::Offset(0) && std::cmp_less_equal(first.partitions, partition)) {
    stored.note.owed_from = base::Offset(0);
  }
  return stored;
}

std::vector<StoredNote> notes_of(const LocalTopic& topic, std::string_view link) {
  const std::optional<Peer> peer = topic.peer(link);
  const base::TopicId source_id = peer ? peer->topic_id : topic.source_id();
  std::vector<StoredNote> notes;
  notes.reserve(topic.partitions());
  for (std::size_t i = 0; i < topic.partitions(); ++i) {
    notes.push_back(read_note(topic.settings(), source_id, i, peer.has_value()));
  }
  return notes;
}

Offsets beginnings_of(const LocalTopic& topic) {
  if (topic.link().empty()) return {};
  Offsets began;
  for (std::size_t i = 0; i < topic.partitions(); ++i) {
    const CopyNote note = read_note(topic.settings(), {}, i, false).note;
    // What it has skipped is a gap for its own mirrors too.
    began.emplace_back(note.skips.empty() ? std::max<std::int64_t>(note.owed_from.value(), 0) : 0);
  }
  const bool above = std::ranges::any_of(began, [](base::Offset one) { return one.value() > 0; });
  return above ? began : Offsets();
}

bool ends_by_itself(const Stop& stop, Continuity found) {
  const bool goes_on = found == Continuity::kSameBatch || found == Continuity::kSameEpoch;
  switch (stop.kind) {
    case StopKind::kGap:
      return goes_on || found == Continuity::kUntested;
    case StopKind::kCompacted:
      return false;
    case StopKind::kLost:
      return found == Continuity::kSameBatch;
    case StopKind::kLostByOldLeader:
      return goes_on;
  }
  return false;
}

std::string stop_text(const Stop& stop, std::string_view link, bool merges) {
  const std::string range = "the records from offset " + std::to_string(stop.from.end.value()) +
                            " to " + std::to_string(stop.to.end.value() - 1);
  const std::string skip = "moldau link resume " + std::string(link) + " --skip-gap";
  if (stop.kind == StopKind::kGap) {
    return "The source has deleted " + range +
           " before they were copied. To go on without them: " + skip;
  }
  if (stop.kind == StopKind::kCompacted) {
    return "The mirror was behind for longer than delete.retention.ms, and the source has "
           "compacted " +
           range +
           " meanwhile: deleted keys could stay here. Delete the mirror to copy it afresh, or "
           "accept that with: " +
           skip;
  }
  // The link knows no epochs of a topic that has taken its source's place.
  const std::string_view may_catch_up =
      !merges && stop.to.epoch == base::kNoLeaderEpoch
          ? "If the source is a mirror that has yet to copy them, wait: the link then goes on. "
          : "";
  const std::string finding =
      stop.suspected
          ? "The source's metadata has gone back, as after a restore, so it may have lost records "
            "that were copied. Compaction or retention prevents a comparison of " +
                (stop.from.end < stop.to.end
                     ? range
                     : "the records below offset " + std::to_string(stop.to.end.value())) +
                ". "
          : "The source has lost records that were copied, as after an unclean election or a "
            "restore. It does not show " +
                range + " as they were. ";
  if (stop.suspected && stop.from.end >= stop.to.end) {
    return finding + "To keep them here, and go on behind them: moldau link rejoin " +
           std::string(link);
  }
  return finding + std::string(may_catch_up) +
         (merges ? "To keep them here, and merge what the source has from that offset on: "
                 : "To make the mirror writable as it is, use moldau link failover. To move them "
                   "into a side topic, and mirror the source again: ") +
         "moldau link rejoin " + std::string(link);
}

void describe_stops(wire::DescribeLinksResponse::Topic& told, const LocalTopic& topic,
                    std::string_view link) {
  const bool pulled = is_pulled_by(topic, link);
  std::int32_t number = 0;
  for (const StoredNote& stored : notes_of(topic, link)) {
    const base::PartitionIndex partition(number++);
    for (const bool passed : {false, true}) {
      for (const Skip& skip : passed ? stored.note.passed : stored.note.skips) {
        told.skipped.push_back({.partition = partition,
                                .compacted = skip.compacted,
                                .from_offset = skip.from,
                                .end_offset = skip.to,
                                .time = skip.time,
                                .passed = passed});
      }
    }
    told.earlier_skips += std::min<std::int64_t>(stored.note.earlier_skips, INT32_MAX);
    told.earlier_skipped_offsets +=
        std::min(stored.note.earlier_skipped_offsets, kBeyondAnyLog.value());
    const std::optional<Stop>& stop = stored.note.stop;
    if (!stop || !pulled) continue;
    told.stops.push_back({.partition = partition,
                          .kind = std::string(stop_word(stop->kind)),
                          .from_offset = stop->from.end,
                          .end_offset = stop->to.end});
    if (told.stops.size() > 1) continue;
    told.state = wire::link_word::kStopped;
    told.problem = "Partition " + std::to_string(partition.value()) + ": " +
                   stop_text(*stop, link, topic.state() == config::LinkState::kOpen);
  }
}

std::expected<std::vector<Change>, std::string> plan_end_of_stops(
    const metadata::Image& image, std::string_view link, const std::vector<base::TopicName>& named,
    bool rejoins) {
  std::vector<Change> changes;
  for (const LocalTopic& topic : linked_topics(image)) {
    const bool meant = named.empty() || std::ranges::count(named, topic.topic().name) > 0;
    if (!meant || !is_pulled_by(topic, link) || !unreadable_problem(topic).empty()) continue;
    Change change = rejoins ? TRY(rejoin_source(topic, link)) : skip_gaps(topic, link);
    if (!change.settings.empty()) changes.push_back(std::move(change));
  }
  const auto refusal = [&](const std::string& what) {
    return std::unexpected("The link " + std::string(link) + " has not stopped " + what +
                           (rejoins ? " for records that its source has lost" : " at a gap") +
                           ", and nothing has changed. moldau link describe " + std::string(link) +
                           " shows why a topic has stopped.");
  };
  for (const base::TopicName& name : named) {
    if (std::ranges::count(changes, name.value(), &Change::name) == 0) return refusal(name.value());
  }
  if (changes.empty()) return refusal("any topic");
  return changes;
}

}  // namespace moldau::links
