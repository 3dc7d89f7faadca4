// The text of a partition's note, what operators are told of it, and the commands that end a stop.
#include "links/stops.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "links/common_batch.h"
#include "links/inheritance.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

// An election here can take back only the end of the log.
constexpr std::size_t kEpochsKeptMax = 4;
constexpr std::size_t kMarkNumbers = 6;
// As the boundary of a partition that has not diverged. It is short, and no log is so long.
constexpr base::Offset kBeyondAnyLog(99'999'999'999'999);

// A note is words with blanks between: a letter, and numbers (frozen). Unknown letters are ignored.
void read_note_word(CopyNote& note, char letter, std::vector<std::int64_t> numbers) {
  if (numbers.empty()) return;
  numbers.resize(3 + (2 * kMarkNumbers));
  const std::span<const std::int64_t> all(numbers);
  const base::Offset first(all[0]);
  const base::Offset second(all[1]);
  const base::Offset third(all[2]);
  if (letter == 'o') {
    note.owed_from = first;
    note.partitions = all[1];
  } else if (letter == 'e' && all[0] <= INT32_MAX) {
    note.epochs.push_back({base::LeaderEpoch(static_cast<std::int32_t>(all[0])), second});
  } else if (letter == 's') {
    // A kind of a later release stops the link, and is not skipped.
    const bool known = all[0] >= 0 && all[0] <= std::to_underlying(StopKind::kLostByOldLeader);
    note.stop = Stop{.kind = known ? static_cast<StopKind>(all[0]) : StopKind::kLost,
                     .from = Mark::from(all.subspan(3)),
                     .to = Mark::from(all.subspan(3 + kMarkNumbers)),
                     .time = base::Timestamp(all[1]),
                     .own_end = third};
  } else if (letter == 'r' && all[0] > 0) {
    note.rejoined = {.count = all[0], .from = Mark::from(all.subspan(2)), .own_end = second};
  } else if (letter == 'k') {
    note.skips.push_back({all[0] == 1, second, third, base::Timestamp(all[3])});
  } else if (letter == 'f' && all[0] > 0) {
    note.earlier_skips = all[0];
    note.earlier_skipped_offsets = all[1];
  }
}

StoredNote read_note(const LocalTopic& topic, base::TopicId source_id, std::size_t partition,
                     bool merges) {
  StoredNote stored{.key = std::string(kCopyNotePrefix) + std::to_string(partition),
                    .step = topic.step(),
                    .source_id = source_id};
  if (merges) stored.key += "." + source_id.to_string();
  stored.text = topic.get(stored.key);
  const std::vector<std::string_view> words = config::fields_of(stored.text, ' ');
  // The step and the source for which it was written come first.
  if (words.size() < 3) return stored;
  CopyNote& note = stored.note;
  note =
      CopyNote::from(std::string_view(stored.text).substr(words[0].size() + words[1].size() + 2));
  const bool of_former_log = config::whole_number_of(words[0]).value_or(0) <
                             config::whole_number_of(topic.get(kNotesFromKey)).value_or(0);
  if (of_former_log) note.owed_from = base::kNoOffset;
  // Another copy of the source has the same offsets, and epochs of its own.
  if (of_former_log || topic_id_of(words[1]) != source_id) {
    note.epochs.clear();
    note.stop.reset();
  }
  return stored;
}

std::string_view stop_word(StopKind kind) {
  if (is_loss(kind)) return wire::stop_word::kLost;
  return kind == StopKind::kGap ? wire::stop_word::kGap : wire::stop_word::kCompacted;
}

bool is_pulled_by(const LocalTopic& topic, std::string_view link) {
  if (topic.state() == config::LinkState::kOpen) return topic.peer(link).has_value();
  return config::is_copying(topic.state()) && topic.link() == link;
}

// Of a merge with a promoted mirror; else empty.
Offsets rejoin_floor_of(const LocalTopic& topic, std::string_view link) {
  const std::optional<Peer> peer = topic.peer(link);
  return peer ? config::offsets_of(topic.get(rejoin_floor_key(peer->topic_id))) : Offsets();
}

// Where the link goes on after the command that ends the stop of a loss.
Mark rejoin_point(const Stop& stop, base::Offset floor) {
  return is_loss(stop.kind) && stop.from.end < floor ? Mark{.end = floor} : stop.from;
}

// The steps of failing back save what the source has lost, and cut it off.
void begin_cutting(Change& change, const LocalTopic& topic, const Offsets& boundary,
                   const Offsets& shown) {
  for (const auto& setting : topic.step_to(config::LinkState::kSaving).settings) {
    // The other partitions' notes still hold.
    if (setting.name != kNotesFromKey) set(change, setting.name, setting.value);
  }
  set(change, kEndsBeforeKey, "=" + std::string(topic.get(config::kLinkEndsKey)));
  set(change, config::kLinkEndsKey, config::offsets_text(boundary));
  set(change, kShownKey, config::offsets_text(shown));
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
  const Offsets floor = rejoin_floor_of(topic, link);
  Offsets boundary;
  Offsets shown;
  for (const StoredNote& stored : notes_of(topic, link)) {
    const std::optional<Stop>& stop = stored.note.stop;
    const bool lost = stop && is_loss(stop->kind);
    const Mark from =
        lost ? rejoin_point(*stop, offset_at(floor, boundary.size())) : Mark{.end = kBeyondAnyLog};
    boundary.push_back(from.end);
    // Without a common batch or epochs it is merely where the source's log begins.
    const bool proved = lost && (from.identifies() || !stored.note.epochs.empty());
    shown.push_back(proved ? from.end : base::Offset(0));
    if (!lost) continue;
    CopyNote next = stored.note;
    next.stop.reset();
    next.owed_from = std::min(next.owed_from, from.end);
    std::erase_if(next.epochs, [&](const auto& one) { return one.from >= from.end; });
    if (merges) next.rejoined = {next.rejoined.count + 1, from, stop->own_end};
    stored.replace(change, next);
  }
  if (merges || change.settings.empty()) return change;
  if (!config::offsets_text(boundary)) {
    return std::unexpected("The mirror " + topic.name() +
                           " has too many partitions to note where they are cut. Delete it to "
                           "copy it afresh, or keep it with moldau link failover.");
  }
  begin_cutting(change, topic, boundary, shown);
  return change;
}

}  // namespace

std::string CopyNote::text() const {
  std::string words = "o" + numbers_text({owed_from.value(), partitions});
  for (const CopyNote::Epoch& one : epochs) {
    words += " e" + numbers_text({one.epoch.value(), one.from.value()});
  }
  if (stop) {
    const std::int64_t kind = std::to_underlying(stop->kind);
    words += " s" + numbers_text({kind, stop->time.value(), stop->own_end.value()}) + ":" +
             stop->from.text() + ":" + stop->to.text();
  }
  if (const CopyNote::Rejoined& again = rejoined; again.count > 0) {
    words += " r" + numbers_text({again.count, again.own_end.value()}) + ":" + again.from.text();
  }
  for (const Skip& one : skips) {
    words += " k" + numbers_text({one.compacted ? 1 : 0, one.from.value(), one.to.value(),
                                  one.time.value()});
  }
  if (earlier_skips > 0) {
    words += " f" + numbers_text({earlier_skips, earlier_skipped_offsets});
  }
  return words;
}

CopyNote CopyNote::from(std::string_view text) {
  CopyNote note;
  for (const std::string_view word : config::fields_of(text, ' ')) {
    if (!word.empty()) read_note_word(note, word.front(), numbers_in(word.substr(1)));
  }
  return note;
}

base::LeaderEpoch CopyNote::epoch_at(base::Offset offset) const {
  base::LeaderEpoch found = base::kNoLeaderEpoch;
  for (const Epoch& one : epochs) {
    if (one.from <= offset) found = one.epoch;
  }
  return found;
}

void CopyNote::learn_epoch(const record::BatchHeader& header) {
  const base::LeaderEpoch epoch = std::max(header.partition_leader_epoch, base::kNoLeaderEpoch);
  if (epoch_at(header.last_offset()) == epoch) return;
  std::erase_if(epochs, [&](const Epoch& one) { return one.from >= header.base_offset; });
  epochs.push_back({.epoch = epoch, .from = header.base_offset});
  if (epochs.size() > kEpochsKeptMax) epochs.erase(epochs.begin());
}

void CopyNote::skip(const Stop& accepted) {
  const Skip range{.compacted = accepted.kind == StopKind::kCompacted,
                   .from = accepted.from.end,
                   .to = accepted.to.end,
                   .time = accepted.time};
  if (!range.compacted) owed_from = std::max(owed_from, range.to);
  if (!skips.empty() && skips.back().compacted == range.compacted &&
      skips.back().from <= range.from && range.from <= skips.back().to) {
    skips.back().to = std::max(skips.back().to, range.to);
    skips.back().time = range.time;
  } else {
    skips.push_back(range);
  }
  if (skips.size() > kSkipsKeptMax) {
    ++earlier_skips;
    earlier_skipped_offsets += skips.front().to - skips.front().from;
    skips.erase(skips.begin());
  }
  stop.reset();
}

Skip CopyNote::compaction_accepted() const {
  const auto found =
      std::find_if(skips.rbegin(), skips.rend(), [](const Skip& one) { return one.compacted; });
  return found == skips.rend() ? Skip() : *found;
}

void StoredNote::replace(Change& change, const CopyNote& next) const {
  change.expected.emplace_back().name = key;
  change.expected.back().value = text;
  change.settings.emplace_back().name = key;
  change.settings.back().value =
      std::to_string(step) + " " + source_id.to_string() + " " + next.text();
}

StoredNote note_of(const LocalTopic& topic, base::TopicId source_id, std::size_t partition) {
  const bool merges = topic.state() == config::LinkState::kOpen;
  StoredNote stored = read_note(topic, source_id, partition, merges);
  if (!stored.text.empty() || partition == 0) return stored;
  // A partition that was added after the link began has no records from before the link.
  const CopyNote first = read_note(topic, source_id, 0, merges).note;
  if (first.owed_from >= base::Offset(0) && std::cmp_less_equal(first.partitions, partition)) {
    stored.note.owed_from = base::Offset(0);
  }
  return stored;
}

std::vector<StoredNote> notes_of(const LocalTopic& topic, std::string_view link) {
  const std::optional<Peer> peer = topic.peer(link);
  const base::TopicId source_id =
      peer ? peer->topic_id : topic_id_of(topic.get(config::kLinkSourceKey));
  std::vector<StoredNote> notes;
  notes.reserve(topic.partitions());
  for (std::size_t i = 0; i < topic.partitions(); ++i) {
    notes.push_back(read_note(topic, source_id, i, peer.has_value()));
  }
  return notes;
}

std::string beginnings_of(const LocalTopic& topic) {
  if (topic.link().empty()) return {};
  Offsets began;
  for (std::size_t i = 0; i < topic.partitions(); ++i) {
    const CopyNote note = read_note(topic, {}, i, false).note;
    // What it has skipped is a gap for its own mirrors too.
    began.emplace_back(note.skips.empty() ? std::max<std::int64_t>(note.owed_from.value(), 0) : 0);
  }
  const bool above = std::ranges::any_of(began, [](base::Offset one) { return one.value() > 0; });
  return above ? config::offsets_text(began).value_or("") : "";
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
  return "The source has lost records that were copied, as after an unclean election or a restore. "
         "It does not show " +
         range + " as they were. " + std::string(may_catch_up) +
         (merges ? "To keep them here, and merge what the source has from that offset on: "
                 : "To make the mirror writable as it is, use moldau link failover. To move them "
                   "into a side topic, and mirror the source again: ") +
         "moldau link rejoin " + std::string(link);
}

void tell_stops(wire::DescribeLinksResponse::Topic& told, const LocalTopic& topic,
                std::string_view link) {
  const bool pulled = is_pulled_by(topic, link);
  const Offsets floor = rejoin_floor_of(topic, link);
  std::int32_t number = 0;
  for (const StoredNote& stored : notes_of(topic, link)) {
    const base::PartitionIndex partition(number++);
    for (const Skip& skip : stored.note.skips) {
      told.skipped.push_back({.partition = partition,
                              .compacted = skip.compacted,
                              .from_offset = skip.from,
                              .end_offset = skip.to,
                              .time = skip.time});
    }
    told.earlier_skips += std::min<std::int64_t>(stored.note.earlier_skips, INT32_MAX);
    told.earlier_skipped_offsets +=
        std::min(stored.note.earlier_skipped_offsets, kBeyondAnyLog.value());
    std::optional<Stop> stop = stored.note.stop;
    if (!stop || !pulled) continue;
    stop->from = rejoin_point(*stop, offset_at(floor, static_cast<std::size_t>(partition.value())));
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
    if (!meant || !is_pulled_by(topic, link)) continue;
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

void carry_notes(Change& change, const LocalTopic& topic, config::LinkState next) {
  if (next == config::LinkState::kSaving) {
    set(change, kNotesFromKey, std::to_string(topic.step() + 1));
  }
  const std::string_view before = topic.get(kEndsBeforeKey);
  if (before.empty() || next == config::LinkState::kRewinding) return;
  set(change, kEndsBeforeKey, std::nullopt);
  if (topic.state() != config::LinkState::kRewinding) return;
  set(change, config::kLinkEndsKey,
      before.size() > 1 ? std::optional(before.substr(1)) : std::nullopt);
}

}  // namespace moldau::links
