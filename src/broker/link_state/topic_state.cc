// Which setting holds which field of a topic's state.
#include "link_state/topic_state.h"

#include <algorithm>

#include "base/assert.h"
#include "base/number_text.h"
#include "config/lineage_settings.h"
#include "config/link_filling.h"
#include "config/link_history.h"
#include "config/restored_merge.h"
#include "config/term_epochs.h"
#include "link_state/state_texts.h"
#include "wire/link_stops.h"

namespace moldau::links {
namespace {

// The settings that mean the same in every phase.
template <class Row, class... States>
void for_each_field(Row row, States&... states) {
  row(config::kLinkStepKey, states.step...);
  row(config::kLinkNameKey, states.link...);
  row(config::kLinkSourceKey, states.source...);
  row(config::kLineageChainKey, states.mirror.chain...);
  row(config::kLinkSyncedKey, states.mirror.synced...);
  row(config::kLinkSinceKey, states.mirror.since...);
  row(config::kLinkFillingKey, states.mirror.filling...);
  row(texts::kNotesFromKey, states.mirror.notes_from...);
  row(texts::kOwnSettingsKey, states.mirror.own_settings...);
  row(texts::kKeptSettingsKey, states.mirror.kept_settings...);
  row(texts::kDefaultsKey, states.mirror.defaults...);
  row(texts::kTombstonesKey, states.mirror.tombstones_ms...);
  row(texts::kBeganKey, states.began...);
  row(texts::kMovedToKey, states.mirror.moved_to...);
  row(texts::kSparedKey, states.history.spared...);
  row(texts::kLiftedKey, states.history.lifted...);
  row(texts::kLiftedPrefix, states.history.lifted_earlier...);
  row(texts::kForgottenKey, states.history.forgotten...);
  row(config::kLinkTermKey, states.history.term...);
  row(config::kLinkParentKey, states.history.parent...);
  row(config::kLineageTermsKey, states.history.lineage...);
  row(config::kLineageRewoundKey, states.history.rewound...);
  row(config::kRewoundEpochKey, states.history.rewound_epoch...);
  row(config::kTermEpochsKey, states.history.term_epochs...);
  row(texts::kPromotionKey, states.history.promotion...);
  row(texts::kTrimKey, states.history.trim...);
  row(texts::kCommittersKey, states.history.committers...);
  row(texts::kTailPrefix, states.history.tails...);
  row(config::kLinkAbortedKey, states.history.aborted...);
  row(config::kRestoredIdsKey, states.history.restored_ids...);
  row(config::kRestoredPeersKey, states.history.restored_peers...);
  row(config::kRestoredTermsKey, states.history.restored...);
  row(config::kForkedIdsKey, states.history.forked_ids...);
  row(config::kForkedPeersKey, states.history.forked_peers...);
  row(texts::kForkedAtKey, states.history.forked_at...);
  row(config::kCompactedKey, states.history.compacted...);
  row(texts::kDisputedFromKey, states.history.disputed_from...);
  row(texts::kDisputedUptoKey, states.history.disputed_upto...);
  row(texts::kRetentionPauseKey, states.history.pause...);
  row(texts::kForkEpochPrefix, states.merge.fork_epochs...);
  row(texts::kFounderKey, states.merge.founder...);
  row(config::kLinkMergedKey, states.merge.merged...);
  row(config::kLinkPeerPrefix, states.merge.peers...);
  row(config::kLinkSettledKey, states.merge.settled...);
  row(config::kLineageImportedKey, states.merge.imported...);
  row(config::kLineageClaimedKey, states.merge.claimed...);
  row(texts::kSharedOriginsPrefix, states.merge.shared_origins...);
  row(config::kLinkReaderPrefix, states.readers...);
  row(config::kSourceRulePrefix, states.source_rules...);
  row(config::kLinkTailOfKey, states.tail_of...);
  row(config::kLinkConflictsOfKey, states.conflicts_of...);
}

// A field keeps its default when its text is missing or damaged.
struct FieldReader {
  const config::Values* settings;
  std::vector<std::string> unreadable;

  [[nodiscard]] std::string_view text(std::string_view key) const {
    return config::text_at(*settings, key);
  }
  void check(std::string_view key, bool readable) {
    if (!readable) unreadable.emplace_back(key);
  }
  template <class Value>
  bool take(std::string_view key, std::string_view stored, Value& field) {
    if (stored.empty()) return false;
    Value value{};
    const bool readable = texts::parse(stored, value);
    check(key, readable);
    if (readable) field = std::move(value);
    return readable;
  }
  template <class Value>
  void read(std::string_view key, Value& field) {
    take(key, text(key), field);
  }
  template <class Value>
  void read(std::string_view prefix, Named<Value>& field) {
    for (auto at = settings->lower_bound(prefix);
         at != settings->end() && at->first.starts_with(prefix); ++at) {
      Value value{};
      if (!take(at->first, at->second, value)) continue;
      std::string name = at->first.substr(prefix.size());
      if constexpr (std::is_same_v<Value, Peer>) value.link = name;
      field.emplace(std::move(name), std::move(value));
    }
  }
  template <class Value>
  Value get(std::string_view key) {
    Value value{};
    read(key, value);
    return value;
  }
  template <class Value>
  Value require(std::string_view key) {
    check(key, !text(key).empty());
    return get<Value>(key);
  }
};

std::string read_switchover(FieldReader& reader, std::int64_t step) {
  const auto fields = config::fields_of(reader.text(texts::kSwitchoverKey), ';');
  const auto of_step = base::parse_integer(fields.size() < 2 ? "" : fields[1]);
  reader.check(texts::kSwitchoverKey, fields.empty() || of_step);
  return std::string(of_step == step ? fields[0] : "");
}

// Saving and Rewinding keep their boundary in the place of the parent's ends.
template <class Tail>
Tail read_boundary(FieldReader& reader, Offsets& ends, Tail tail) {
  tail.boundary = reader.require<Offsets>(config::kLinkEndsKey);
  const std::string_view before = reader.text(texts::kEndsBeforeKey);
  tail.rejoins = !before.empty();
  if (!tail.rejoins) ends = tail.boundary;
  if (before.starts_with('=')) {
    reader.take(texts::kEndsBeforeKey, before.substr(1), ends);
  } else {
    reader.check(texts::kEndsBeforeKey, before.empty());
  }
  return tail;
}

// It sets the state's ends too. What an earlier phase has left behind is not looked at.
Phase read_phase(FieldReader& reader, TopicState& state) {
  using enum config::LinkState;
  const config::LinkState kind = config::topic_link_of(*reader.settings).state;
  const std::string_view word = reader.text(config::kLinkStateKey);
  reader.check(config::kLinkStateKey, word.empty() || word == to_string(kind));
  if (kind != kClosing && kind != kSaving && kind != kRewinding) {
    reader.read(config::kLinkEndsKey, state.history.ends);
  }
  switch (kind) {
    case kOpen:
      return Open{};
    case kMirror:
      if (state.link != kOwnCluster) return Mirror{};
      return Mirror{.from = reader.get<Offsets>(config::kLinkCutKey)};
    case kDraining:
      return Draining{.switchover = read_switchover(reader, state.step),
                      .quiet_ends = reader.get<Offsets>(config::kLinkCutKey)};
    case kSealing:
      return Sealing{};
    case kClosing:
      return Closing{.ends = reader.get<Offsets>(config::kLinkEndsKey)};
    case kFenced:
      return Fenced{.by = reader.require<Fence>(config::kLinkFenceKey)};
    case kSaving:
      return read_boundary(reader, state.history.ends,
                           Saving{.shown = reader.get<Offsets>(texts::kShownKey)});
    case kRewinding:
      return read_boundary(reader, state.history.ends,
                           Rewinding{.truncate_to = reader.require<Offsets>(config::kLinkCutKey)});
  }
  UNREACHABLE();
}

// All settings whose meaning depends on the phase. Those that it does not use are empty.
std::map<std::string_view, std::string> phase_texts(const TopicState& state) {
  using texts::print;
  std::map<std::string_view, std::string> all = {
      {config::kLinkStateKey, std::string(state.in<Open>() ? "" : to_string(state.kind()))},
      {config::kLinkEndsKey, print(state.history.ends)},
      {config::kLinkCutKey, ""},
      {config::kLinkFenceKey, ""},
      {texts::kSwitchoverKey, ""},
      {texts::kShownKey, ""},
      {texts::kEndsBeforeKey, ""}};
  const auto put_boundary = [&](const auto& tail) {
    all[config::kLinkEndsKey] = print(tail.boundary);
    if (tail.rejoins) all[texts::kEndsBeforeKey] = "=" + print(state.history.ends);
  };
  if (const auto* mirror = state.in<Mirror>()) {
    all[config::kLinkCutKey] = print(mirror->from);
  } else if (const auto* draining = state.in<Draining>()) {
    all[config::kLinkCutKey] = print(draining->quiet_ends);
    all[texts::kSwitchoverKey] = draining->switchover + ";" + print(state.step);
  } else if (const auto* closing = state.in<Closing>()) {
    all[config::kLinkEndsKey] = print(closing->ends);
  } else if (const auto* fenced = state.in<Fenced>()) {
    all[config::kLinkFenceKey] = print(fenced->by);
  } else if (const auto* saving = state.in<Saving>()) {
    put_boundary(*saving);
    all[texts::kShownKey] = print(saving->shown);
  } else if (const auto* rewinding = state.in<Rewinding>()) {
    put_boundary(*rewinding);
    all[config::kLinkCutKey] = print(rewinding->truncate_to);
  }
  return all;
}

struct FieldWriter {
  Change* change;
  const config::Values* settings;

  void put(std::string_view key, std::string_view text) const {
    if (config::text_at(*settings, key) == text) return;
    set(*change, key, text.empty() ? std::nullopt : std::optional(text));
  }
  template <class Value>
  void write(std::string_view key, const Value& from, const Value& to) const {
    if (from != to) put(key, to == Value{} ? "" : texts::print(to));
  }
  template <class Value>
  void write(std::string_view prefix, const Named<Value>& from, const Named<Value>& to) const {
    for (const auto& [name, value] : from) {
      if (!to.contains(name)) put(std::string(prefix) + name, "");
    }
    for (const auto& [name, value] : to) {
      const auto before = from.find(name);
      if (before != from.end() && before->second == value) continue;
      put(std::string(prefix) + name, texts::print(value));
    }
  }
  void write_all(const TopicState& from, const TopicState& to) const {
    for_each_field([&](std::string_view key, const auto&... both) { write(key, both...); }, from,
                   to);
    if (from.step == to.step && from.phase == to.phase && from.history.ends == to.history.ends)
      return;
    const auto before = phase_texts(from);
    for (const auto& [key, text] : phase_texts(to)) {
      // A step clears what an older release has left behind, or the next phase would read it.
      if (from.step != to.step || text != before.at(key)) put(key, text);
    }
  }
};

}  // namespace

std::optional<base::Offset> Rewinding::end_of(std::size_t partition) const {
  if (truncate_to.empty() || boundary.empty()) return std::nullopt;
  return partition < truncate_to.size() ? truncate_to[partition] : offset_at(boundary, partition);
}

bool TopicState::has_lost_step() const {
  return std::ranges::count(unreadable, config::kLinkStepKey) > 0;
}

bool can_store(const Positions& positions) { return !texts::print(positions).empty(); }

TopicState read_state(const config::Values& settings) {
  TopicState state;
  FieldReader reader{.settings = &settings};
  for_each_field([&](std::string_view key, auto& field) { reader.read(key, field); }, state);
  // These two become fields of other texts.
  for (const auto& [key, id] : {std::pair(config::kLinkTermKey, &state.history.term),
                                std::pair(config::kLinkParentKey, &state.history.parent)}) {
    if (is_term_word(*id)) continue;
    reader.unreadable.emplace_back(key);
    id->clear();
  }
  state.phase = read_phase(reader, state);
  state.unreadable = std::move(reader.unreadable);
  return state;
}

config::Values settings_of(const TopicState& state) {
  Change change;
  write_first_state(change, state);
  return settings_after({}, change);
}

void write_state(Change& change, const config::Values& settings, const TopicState& from,
                 const TopicState& to) {
  ASSERT(to.step >= from.step);
  if (to.kind() != from.kind()) {
    ASSERT(to.step > from.step);
    ASSERT(std::ranges::count(kTransitions, std::pair(from.kind(), to.kind())) > 0);
  }
  FieldWriter{&change, &settings}.write_all(from, to);
}

void write_first_state(Change& change, const TopicState& state) {
  const config::Values none;
  FieldWriter{&change, &none}.write_all({}, state);
}

void expect_step(Change& change, const config::Values& settings) {
  expect_setting(change, config::kLinkStepKey, config::text_at(settings, config::kLinkStepKey));
}

config::Values settings_after(config::Values settings, const Change& change) {
  for (const auto& setting : change.settings) {
    settings.erase(setting.name);
    if (setting.value) settings.emplace(setting.name, *setting.value);
  }
  return settings;
}

TopicState state_after(config::Values settings, const Change& change) {
  return read_state(settings_after(std::move(settings), change));
}

config::Values state_to_send(const config::Values& settings, const Offsets& began) {
  config::Values told;
  for (const auto& [key, value] : settings) {
    if (config::is_link_key(key) && !key.starts_with(wire::kContinuityKeyPrefix)) told[key] = value;
  }
  if (std::string text = texts::print(began); !text.empty()) {
    told.emplace(texts::kBeganKey, std::move(text));
  }
  return told;
}

bool has_state(const config::Values& settings) {
  const auto first = settings.lower_bound(config::kLinkKeyPrefix);
  return first != settings.end() && config::is_link_key(first->first);
}

std::int64_t step_of(const config::Values& settings) {
  return FieldReader{.settings = &settings}.get<std::int64_t>(config::kLinkStepKey);
}

std::string_view link_of(const config::Values& settings) {
  return config::text_at(settings, config::kLinkNameKey);
}

std::optional<base::TopicId> source_of(const config::Values& settings) {
  return FieldReader{.settings = &settings}.get<std::optional<base::TopicId>>(
      config::kLinkSourceKey);
}

std::optional<TailOf> tail_of(const config::Values& settings) {
  return FieldReader{.settings = &settings}.get<std::optional<TailOf>>(config::kLinkTailOfKey);
}

std::vector<Peer> peers_of(const config::Values& settings) {
  FieldReader reader{.settings = &settings};
  std::vector<Peer> peers;
  for (auto& [link, peer] : reader.get<Named<Peer>>(config::kLinkPeerPrefix)) {
    peers.push_back(std::move(peer));
  }
  return peers;
}

std::optional<RetentionPause> pause_of(const config::Values& settings) {
  FieldReader reader{.settings = &settings};
  const auto pause = reader.get<RetentionPause>(texts::kRetentionPauseKey);
  return reader.unreadable.empty() ? std::optional(pause) : std::nullopt;
}

bool has_peer(const config::Values& settings, std::string_view link) {
  return settings.contains(std::string(config::kLinkPeerPrefix).append(link));
}

}  // namespace moldau::links
