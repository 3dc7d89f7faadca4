// The texts of a stored cut; docs/formats.md describes them.
#include "links/stored_cut.h"

#include <algorithm>

#include "base/base64.h"
#include "base/number_text.h"
#include "base/text.h"
#include "links/description.h"

namespace moldau::links {
namespace {

// Frozen. A topic's keys go on with its name and a slash.
constexpr std::string_view kLedgerCutPrefix = "ledger.cut.";
constexpr std::string_view kBequeathedPrefix = "moldau.link.last.cut.";
constexpr std::string_view kCutSerialKey = "ledger.cuts";
constexpr std::int64_t kHoldIgnoredMs = 2'000;
constexpr std::size_t kCutPartitionsInPage = 64;
constexpr std::size_t kCutOffsetsPageBytes = 8'000;

struct CutPlace {
  const config::Values* values = nullptr;
  std::string prefix;

  [[nodiscard]] std::string_view text(const std::string& key) const {
    return config::text_at(*values, prefix + key);
  }
};

CutPlace place_of_cut(const metadata::Image& image, const LocalTopic& topic) {
  const config::Values& ledger = stored_link(image, topic.link());
  if (ledger.empty()) return {&topic.settings(), std::string(kBequeathedPrefix)};
  return {&ledger, std::string(kLedgerCutPrefix)};
}

std::optional<base::Timestamp> read_cut_time(std::string_view text) {
  return base::parse_integer(text).transform(
      [](std::int64_t time) { return base::Timestamp(time); });
}

// A log knows one pause, so the next one begins earlier by this one while readers need it.
base::Timestamp set_back(base::Timestamp time, const RetentionPause& pause) {
  if (time >= pause.lapses) return time;
  return std::max(time - (pause.until - pause.from), base::Timestamp(0));
}

std::optional<TopicCut> read_cut_head(std::string_view text) {
  std::vector<std::string_view> fields = config::fields_of(text, ';');
  if (fields.size() < 4) return std::nullopt;
  fields.resize(7);
  const std::int64_t kind = base::parse_integer(fields[0]).value_or(-1);
  const std::optional<std::int64_t> since = base::parse_integer(fields[2]);
  if (kind < 0 || kind > std::to_underlying(CutKind::kComplete) || !since) return std::nullopt;
  const std::optional<base::Timestamp> stays_at = read_cut_time(fields[6]);
  return TopicCut{.kind = stays_at ? CutKind::kComplete : static_cast<CutKind>(kind),
                  .id = base::TopicId(base::Uuid::parse(fields[1]).value_or(base::Uuid())),
                  .since = base::Timestamp(*since),
                  .has_commits = fields[3] == "1",
                  .tie = std::string(fields[4]),
                  .is_input = fields[5] == "1",
                  .stays_at = stays_at};
}

std::optional<TopicCut> head_of_cut(const CutPlace& place, const LocalTopic& topic) {
  std::optional<TopicCut> cut = read_cut_head(place.text(topic.name() + "/"));
  if (cut && !is_cut_of(*cut, topic)) cut.reset();
  return cut;
}

std::optional<base::Timestamp> input_cut_time(const metadata::Image& image,
                                              const LocalTopic& topic) {
  const std::optional<TopicCut> cut = head_of_cut(place_of_cut(image, topic), topic);
  return cut && cut->is_input ? cut_time_of(image, topic) : std::nullopt;
}

bool read_cut_ends(std::string_view page, std::vector<PartitionCut>& partitions) {
  const Offsets numbers = config::offsets_of(page);
  for (std::size_t i = 0; i + 1 < numbers.size(); i += 2) {
    partitions.push_back({.end = numbers[i], .stable = numbers[i] - numbers[i + 1].value()});
  }
  return numbers.empty() == page.empty() && numbers.size() % 2 == 0;
}

bool read_cut_offsets(std::string_view text, CutOffsets& offsets) {
  base::GroupId group;
  for (const std::string_view entry : config::fields_of(text, ';')) {
    std::vector<std::string_view> fields = config::fields_of(entry, ',');
    fields.resize(5);
    std::optional<std::string> name = base::from_base64(fields[0]);
    const std::optional<std::int64_t> partition = base::parse_integer(fields[1]);
    const std::optional<std::int64_t> offset = base::parse_integer(fields[2]);
    std::optional<std::string> metadata = base::from_base64(fields[3]);
    if (!name || !partition || !offset || !metadata) return false;
    if (!name->empty()) group = base::GroupId(std::move(*name));
    offsets[{group, base::PartitionIndex(static_cast<std::int32_t>(*partition))}] = {
        .offset = base::Offset(*offset),
        .metadata = std::move(*metadata),
        .transactional = fields[4].empty()};
  }
  return true;
}

// A cut that cannot be read is none, and nothing is truncated by it.
std::optional<TopicCut> read_topic_cut(const CutPlace& place, const std::string& name) {
  std::optional<TopicCut> cut = read_cut_head(place.text(name + "/"));
  if (!cut) return cut;
  cut->committers = place.text(name + "/p");
  std::string offsets;
  for (std::size_t page = 0;; ++page) {
    const std::string_view ends = place.text(name + "/e" + std::to_string(page));
    const std::string_view groups = place.text(name + "/g" + std::to_string(page));
    if (ends.empty() && groups.empty()) break;
    if (!read_cut_ends(ends, cut->partitions)) return std::nullopt;
    offsets += groups;
  }
  if (!read_cut_offsets(offsets, cut->offsets)) return std::nullopt;
  return cut;
}

void write_topic_cut(config::Values& values, const std::string& stem, const TopicCut& cut) {
  // The frozen format stores a cut that stays behind as a provisional one with a time.
  const CutKind kind = cut.stays_at ? CutKind::kProvisional : cut.kind;
  values[stem + "/"] = std::to_string(std::to_underlying(kind)) + ";" + cut.id.to_string() + ";" +
                       std::to_string(cut.since.value()) + (cut.has_commits ? ";1;" : ";0;") +
                       cut.tie + (cut.is_input ? ";1;" : ";0;") +
                       (cut.stays_at ? std::to_string(cut.stays_at->value()) : "");
  for (std::size_t i = 0; i < cut.partitions.size(); ++i) {
    const auto& [end, stable] = cut.partitions[i];
    std::string& page = values[stem + "/e" + std::to_string(i / kCutPartitionsInPage)];
    base::append_listed(page, fmt::format("{},{}", end.value(), end - stable), ",");
  }
  if (!cut.committers.empty()) values[stem + "/p"] = cut.committers;
  std::string text;
  std::string_view group;
  for (const auto& [key, committed] : cut.offsets) {
    if (std::exchange(group, key.first.view()) != key.first.view()) text += base::to_base64(group);
    text += "," + std::to_string(key.second.value()) + "," +
            std::to_string(committed.offset.value()) + "," + base::to_base64(committed.metadata) +
            (committed.transactional ? ";" : ",p;");
  }
  for (std::size_t at = 0; at < text.size(); at += kCutOffsetsPageBytes) {
    values[stem + "/g" + std::to_string(at / kCutOffsetsPageBytes)] =
        text.substr(at, kCutOffsetsPageBytes);
  }
}

// Makes `wanted` the only settings with that prefix.
void replace_settings(Change& change, const config::Values& before, std::string_view prefix,
                      const config::Values& wanted) {
  for (auto at = before.lower_bound(prefix); at != before.end() && at->first.starts_with(prefix);
       ++at) {
    if (!wanted.contains(at->first))
      change.settings.push_back({.name = at->first, .value = std::nullopt});
  }
  for (const auto& [key, value] : wanted) {
    if (config::text_at(before, key) != value)
      change.settings.push_back({.name = key, .value = value});
  }
}

}  // namespace

base::Timestamp mirror_since(const LocalTopic& topic) {
  return topic.stored().mirror.since.value_or(base::Timestamp(0));
}

bool is_cut_of(const TopicCut& cut, const LocalTopic& topic) {
  using enum config::LinkState;
  if (topic.state() == kOpen || topic.state() == kFenced || topic.state() == kClosing) return false;
  if (cut.is_before_first()) return topic.has_source(cut.id);
  return cut.id == topic.id() && cut.since == mirror_since(topic);
}

TopicCuts cuts_in_ledger(const metadata::Image& image, std::string_view link) {
  const CutPlace place{&stored_link(image, link), std::string(kLedgerCutPrefix)};
  TopicCuts cuts;
  for (const auto& [key, value] : *place.values) {
    if (!key.starts_with(place.prefix) || !key.ends_with('/')) continue;
    const std::string name = key.substr(place.prefix.size(), key.size() - place.prefix.size() - 1);
    if (std::optional<TopicCut> cut = read_topic_cut(place, name)) cuts[name] = std::move(*cut);
  }
  return cuts;
}

std::optional<TopicCut> cut_of(const metadata::Image& image, const LocalTopic& topic) {
  std::optional<TopicCut> cut = read_topic_cut(place_of_cut(image, topic), topic.name());
  if (cut && !is_cut_of(*cut, topic)) cut.reset();
  return cut;
}

std::optional<PartitionCut> cut_of(const metadata::Image& image, const LocalTopic& topic,
                                   std::size_t partition) {
  const CutPlace place = place_of_cut(image, topic);
  std::optional<TopicCut> cut = head_of_cut(place, topic);
  if (!cut) return std::nullopt;
  const std::string key = topic.name() + "/e" + std::to_string(partition / kCutPartitionsInPage);
  if (!read_cut_ends(place.text(key), cut->partitions)) return std::nullopt;
  return cut->at(partition % kCutPartitionsInPage);
}

std::optional<base::Timestamp> cut_time_of(const metadata::Image& image, const LocalTopic& topic) {
  const CutPlace place = place_of_cut(image, topic);
  const std::optional<TopicCut> cut = head_of_cut(place, topic);
  return cut && cut->stays_at ? cut->stays_at : read_cut_time(place.text("time"));
}

bool fits_other_mirrors(const metadata::Image& image, const LocalTopic& topic,
                        const TopicCut& cut) {
  // The source of a new mirror may be older than the cut that the others have reached.
  return cut.is_whole() && (cut.kind != CutKind::kEmpty || !cut_time_of(image, topic));
}

std::pair<base::Timestamp, base::Timestamp> retention_pause_of(const metadata::Image& image,
                                                               const LocalTopic& topic) {
  const auto noted = pause_of(topic.settings());
  // A damaged pause may have had any length, so no record expires until an operator forgets it.
  if (!noted) return {base::Timestamp(0), base::Timestamp(INT64_MAX)};
  if (const auto time = input_cut_time(image, topic)) {
    return {set_back(*time, *noted), base::Timestamp(INT64_MAX)};
  }
  return {noted->from, noted->until};
}

void end_retention_pause(Change& change, const metadata::Image& image, const LocalTopic& topic,
                         base::Timestamp now) {
  if (const auto time = cut_time_of(image, topic)) {
    TopicState next = topic.stored();
    RetentionPause& pause = next.history.pause;
    const bool goes_on = pause.from <= now && pause.until > now;
    pause = {
        .from = std::min(set_back(*time, pause), goes_on ? pause.from : base::Timestamp(INT64_MAX)),
        .until = goes_on ? pause.until : now};
    topic.write(change, next);
  }
}

void pause_for_restart(TopicState& next, const LocalTopic& topic, base::Timestamp now) {
  constexpr std::int64_t kRestartPauseMaxMs = 3'600'000;
  const std::int64_t retention = base::parse_integer(topic.get("retention.ms")).value_or(INT64_MAX);
  if (retention <= 0) return;
  next.history.pause = {.from = set_back(now, next.history.pause),
                        .until = now + std::min(retention, kRestartPauseMaxMs)};
}

std::optional<Change> make_up_for_hold(const LocalTopic& topic, base::Milliseconds64 retention,
                                       base::Timestamp since, base::Timestamp now) {
  // Each cut hides records for a moment, and a link that always lags must not note each.
  const std::int64_t slack = std::max(retention.count() / 10, kHoldIgnoredMs);
  if (retention.count() < 0 || now - since <= slack) return std::nullopt;
  const auto noted = pause_of(topic.settings());
  if (!noted) return std::nullopt;
  const base::Timestamp covered = set_back(now, *noted);
  if (covered - since <= slack && now - noted->until <= slack) return std::nullopt;
  const base::Timestamp lapses = now + std::min(retention.count(), INT64_MAX - now.value());
  TopicState next = topic.stored();
  next.history.pause = {.from = std::min(since, covered), .until = now, .lapses = lapses};
  return topic.change_to(next);
}

Change pin_cut(const metadata::Image& image, const LinkSpec& link) {
  // Its text keeps its length, so that a cluster with full metadata can fail over.
  constexpr std::int64_t kFirstSerial = 1'000'000'000'000;
  const std::string_view serial = config::text_at(stored_link(image, link.name), kCutSerialKey);
  Change change = link.change();
  expect_setting(change, kCutSerialKey, serial);
  set(change, kCutSerialKey,
      std::to_string(base::parse_integer(serial).value_or(kFirstSerial) + 1));
  return change;
}

std::optional<Change> store_cuts(const metadata::Image& image, const LinkSpec& link,
                                 const TopicCuts& cuts, std::optional<base::Timestamp> time) {
  const CutPlace place{&stored_link(image, link.name), std::string(kLedgerCutPrefix)};
  config::Values wanted;
  for (const auto& [name, cut] : cuts) write_topic_cut(wanted, place.prefix + name, cut);
  const std::string when = time ? std::to_string(time->value()) : std::string(place.text("time"));
  if (!cuts.empty() && !when.empty()) wanted[place.prefix + "time"] = when;
  std::size_t bytes = 0;
  for (const auto& [key, value] : wanted) bytes += link.name.size() + key.size() + value.size();
  if (bytes > kStoredCutBytesMax) return std::nullopt;
  Change change = pin_cut(image, link);
  replace_settings(change, *place.values, place.prefix, wanted);
  return change;
}

std::vector<Change> copy_cuts_to_topics(const metadata::Image& image, const LinkSpec& link,
                                        Change& deletion) {
  deletion.expected = pin_cut(image, link).expected;
  const std::string prefix(kBequeathedPrefix);
  std::vector<Change> changes;
  for (const LocalTopic& topic : topics_of_link(image, link.name)) {
    if (topic.link() != link.name) continue;
    config::Values wanted;
    if (std::optional<TopicCut> cut = cut_of(image, topic)) {
      // Whoever may describe the topic reads its settings.
      cut->offsets.clear();
      write_topic_cut(wanted, prefix + topic.name(), *cut);
      if (const auto time = cut_time_of(image, topic)) {
        wanted[prefix + "time"] = std::to_string(time->value());
      }
    }
    Change change = topic.change();
    // The link goes whatever step the topic has taken meanwhile.
    change.expected.clear();
    replace_settings(change, topic.settings(), prefix, wanted);
    if (!change.settings.empty()) changes.push_back(std::move(change));
  }
  return changes;
}

void drop_copied_cut(Change& change, const LocalTopic& topic) {
  replace_settings(change, topic.settings(), kBequeathedPrefix, {});
}

}  // namespace moldau::links
