#include "links/partition_state.h"

#include <algorithm>
#include <utility>

#include "base/number_text.h"
#include "base/text.h"
#include "link_state/state_texts.h"

namespace moldau::links {
namespace {

// An election here can take back only the end of the log.
constexpr std::size_t kEpochsKeptMax = 4;
constexpr std::size_t kMarkNumbers = 6;

// A note is words with blanks between: a letter, and numbers (frozen). Unknown letters are ignored.
void read_note_word(CopyNote& note, char letter, std::vector<std::int64_t> numbers) {
  if (numbers.empty()) return;
  if (letter == 'p') note.witness = EpochWitness::of(numbers[0], std::span(numbers).subspan(1));
  numbers.resize(4 + (2 * kMarkNumbers));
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
                     .from = BatchFingerprint::from(all.subspan(3)),
                     .to = BatchFingerprint::from(all.subspan(3 + kMarkNumbers)),
                     .time = base::Timestamp(all[1]),
                     .own_end = third,
                     .suspected = all.back() == 1};
  } else if (letter == 'r' && all[0] > 0) {
    note.rejoined = {
        .count = all[0], .from = BatchFingerprint::from(all.subspan(2)), .own_end = second};
  } else if (letter == 'k') {
    note.skips.push_back({all[0] == 1, second, third, base::Timestamp(all[3])});
  } else if (letter == 'x') {
    note.passed.push_back({.from = first, .to = second, .time = base::Timestamp(all[2])});
  } else if (letter == 'l') {
    note.last = BatchFingerprint::from(all);
  } else if (letter == 'f' && all[0] > 0) {
    note.earlier_skips = all[0];
    note.earlier_skipped_offsets = all[1];
  }
}

std::string checkpoints_key(const Peer& peer, std::size_t partition) {
  return std::string(texts::kCheckpointsPrefix) + peer.topic_id.to_string() + "." +
         std::to_string(partition / kCheckpointsInSetting);
}

std::string_view take_field(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), field.size() + 1));
  return field;
}

bool are_stored_numbers(std::string_view text) {
  do {
    const std::int64_t number = base::parse_integer(take_field(text, ':')).value_or(-2);
    if (number < -1 || number > kStoredNumberMax) return false;
  } while (!text.empty());
  return true;
}

bool is_note_text(std::string_view text) {
  constexpr std::string_view kKnownLetters = "oesrkfx";
  if (!base::parse_integer(take_field(text, ' ')) || !base::Uuid::parse(take_field(text, ' '))) {
    return false;
  }
  do {
    const std::string_view word = take_field(text, ' ');
    if (word.empty()) return false;
    if (kKnownLetters.contains(word.front()) && !are_stored_numbers(word.substr(1))) return false;
  } while (!text.empty());
  return true;
}

bool is_checkpoints_text(std::string_view text) {
  while (!text.empty()) {
    if (!are_stored_numbers(take_field(text, ','))) return false;
  }
  return true;
}

}  // namespace

EpochWitness EpochWitness::of(std::int64_t epoch, std::span<const std::int64_t> mark) {
  if (epoch < 0 || epoch > INT32_MAX || mark.size() < 5) return {};
  return {.epoch = base::LeaderEpoch(static_cast<std::int32_t>(epoch)),
          .mark = numbers_text({mark[0], mark[1], mark[2], mark[3], mark[4]})};
}

std::string CopyNote::text() const {
  std::string words = "o" + numbers_text({owed_from.value(), partitions});
  for (const CopyNote::Epoch& one : epochs) {
    words += " e" + numbers_text({one.epoch.value(), one.from.value()});
  }
  if (stop) {
    const std::int64_t kind = std::to_underlying(stop->kind);
    words += " s" + numbers_text({kind, stop->time.value(), stop->own_end.value()}) + ":" +
             stop->from.text() + ":" + stop->to.text() + (stop->suspected ? ":1" : "");
  }
  if (const CopyNote::Rejoined& again = rejoined; again.count > 0) {
    words += " r" + numbers_text({again.count, again.own_end.value()}) + ":" + again.from.text();
  }
  for (const Skip& one : skips) {
    words += " k" + numbers_text({one.compacted ? 1 : 0, one.from.value(), one.to.value(),
                                  one.time.value()});
  }
  for (const Skip& one : passed) {
    words += " x" + numbers_text({one.from.value(), one.to.value(), one.time.value()});
  }
  if (earlier_skips > 0) {
    words += " f" + numbers_text({earlier_skips, earlier_skipped_offsets});
  }
  if (last != BatchFingerprint()) words += " l" + last.text();
  if (!witness.mark.empty()) {
    words += " p" + numbers_text({witness.epoch.value()}) + ":" + witness.mark;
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

void CopyNote::pass(const Stop& gap) {
  owed_from = std::max(owed_from, gap.to.end);
  if (!passed.empty() && passed.back().from <= gap.from.end && gap.from.end <= passed.back().to) {
    passed.back().to = std::max(passed.back().to, gap.to.end);
    passed.back().time = gap.time;
    return;
  }
  passed.push_back({.from = gap.from.end, .to = gap.to.end, .time = gap.time});
  if (passed.size() > kSkipsKeptMax) passed.erase(passed.begin());
}

base::Offset CopyNote::first_copied(base::Offset log_start) const {
  const bool has_gap = earlier_skips > 0 || !std::ranges::all_of(skips, &Skip::compacted);
  return has_gap ? log_start : std::max(log_start, owed_from);
}

Skip CopyNote::compaction_accepted() const {
  const auto found =
      std::find_if(skips.rbegin(), skips.rend(), [](const Skip& one) { return one.compacted; });
  return found == skips.rend() ? Skip() : *found;
}

void StoredNote::replace(Change& change, const CopyNote& next) const {
  expect_setting(change, key, text);
  change.settings.emplace_back().name = key;
  change.settings.back().value =
      std::to_string(step) + " " + source_id.to_string() + " " + next.text();
}

StoredNote read_note(const config::Values& settings, base::TopicId source_id, std::size_t partition,
                     bool merges) {
  StoredNote stored{.key = std::string(texts::kCopyNotePrefix) + std::to_string(partition),
                    .step = step_of(settings),
                    .source_id = source_id};
  if (merges) stored.key += "." + source_id.to_string();
  stored.text = config::text_at(settings, stored.key);
  const std::vector<std::string_view> words = config::fields_of(stored.text, ' ');
  // The step and the source for which it was written come first.
  if (words.size() < 3) return stored;
  CopyNote& note = stored.note;
  note =
      CopyNote::from(std::string_view(stored.text).substr(words[0].size() + words[1].size() + 2));
  const bool of_former_log =
      base::parse_integer(words[0]).value_or(0) <
      base::parse_integer(config::text_at(settings, texts::kNotesFromKey)).value_or(0);
  if (of_former_log) note.owed_from = base::kNoOffset;
  // Another copy of the source has the same offsets, and epochs of its own.
  if (of_former_log || words[1] != source_id.to_string()) {
    note.epochs.clear();
    note.witness = {};
    note.stop.reset();
  }
  return stored;
}

std::string Checkpoint::text() const {
  return numbers_text({rejoins, own_end.value(), own_epoch.value()}) + ":" + last.text() +
         (complete_at.value() > 0 || has_all_origins ? ":" + numbers_text({complete_at.value()})
                                                     : "") +
         (has_all_origins ? ":1" : "");
}

Checkpoint Checkpoint::from(std::string_view text) {
  constexpr std::size_t kCompleteAt = 3 + kMarkNumbers;
  const std::vector<std::int64_t> numbers = numbers_in(text);
  if (numbers.size() < 3 || numbers[2] > INT32_MAX) return {};
  return {.rejoins = numbers[0],
          .last = BatchFingerprint::from(std::span(numbers).subspan(3)),
          .own_end = base::Offset(numbers[1]),
          .own_epoch = base::LeaderEpoch(static_cast<std::int32_t>(numbers[2])),
          .complete_at = base::Timestamp(
              numbers.size() > kCompleteAt ? std::max<std::int64_t>(numbers[kCompleteAt], 0) : 0),
          .has_all_origins = numbers.size() > kCompleteAt + 1 && numbers[kCompleteAt + 1] == 1};
}

std::vector<Checkpoint> read_checkpoints(const config::Values& settings, const Peer& peer,
                                         std::size_t partitions) {
  std::vector<Checkpoint> all;
  std::string_view text;
  for (std::size_t i = 0; i < partitions; ++i) {
    if (i % kCheckpointsInSetting == 0) text = config::text_at(settings, checkpoints_key(peer, i));
    all.push_back(Checkpoint::from(take_field(text, ',')));
  }
  return all;
}

void write_checkpoints(Change& change, const config::Values& settings, const Peer& peer,
                       const std::vector<Checkpoint>& all, std::size_t first) {
  std::string text;
  for (std::size_t i = first; i < std::min(first + kCheckpointsInSetting, all.size()); ++i) {
    base::append_listed(text, all[i].text(), ",");
  }
  const std::string key = checkpoints_key(peer, first);
  if (text != config::text_at(settings, key)) set(change, key, text);
}

std::vector<std::string> unreadable_of_partitions(const config::Values& settings) {
  std::vector<std::string> keys;
  const auto check = [&](std::string_view prefix, auto is_readable) {
    for (auto at = settings.lower_bound(prefix);
         at != settings.end() && at->first.starts_with(prefix); ++at) {
      if (!is_readable(at->second)) keys.push_back(at->first);
    }
  };
  check(texts::kCopyNotePrefix, is_note_text);
  check(texts::kCheckpointsPrefix, is_checkpoints_text);
  return keys;
}

}  // namespace moldau::links
