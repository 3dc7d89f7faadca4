// The internals of the codec for TopicState: the setting keys that config/ does not declare, and
// the text form of each type of value. All keys and forms are stored, and must not change. The code
// does no I/O and runs on any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "link_state/topic_state.h"

namespace moldau::links::texts {

inline constexpr std::string_view kPromotionKey = "moldau.link.promotion";
inline constexpr std::string_view kSparedKey = "moldau.link.spared";
inline constexpr std::string_view kLiftedKey = "moldau.link.lifted";
inline constexpr std::string_view kLiftedPrefix = "moldau.link.lifted.";
inline constexpr std::string_view kForgottenKey = "moldau.link.forgotten";
inline constexpr std::string_view kMovedToKey = "moldau.link.moved.to";
inline constexpr std::string_view kOwnSettingsKey = "moldau.link.settings.own";
inline constexpr std::string_view kKeptSettingsKey = "moldau.link.settings.kept";
inline constexpr std::string_view kDefaultsKey = "moldau.link.settings.defaults";
inline constexpr std::string_view kTombstonesKey = "moldau.link.tombstones.ms";
inline constexpr std::string_view kRetentionPauseKey = "moldau.link.retention.pause";
inline constexpr std::string_view kTrimKey = "moldau.link.copy.trim";
inline constexpr std::string_view kCommittersKey = "moldau.link.copy.committers";
inline constexpr std::string_view kForkEpochPrefix = "moldau.link.copy.fork.epoch.";
inline constexpr std::string_view kTailPrefix = "moldau.link.tails.";
// This setting holds "ID;STEP": the id of a switchover, and a TopicState::step. The id is valid
// only while the topic's step equals STEP.
inline constexpr std::string_view kSwitchoverKey = "moldau.link.switchover";
inline constexpr std::string_view kShownKey = "moldau.link.copy.shown";
inline constexpr std::string_view kNotesFromKey = "moldau.link.copy.since";
// During a rejoin (Saving::rejoins), moldau.link.ends holds Saving::boundary. Meanwhile this
// setting holds "=" and the previous value of moldau.link.ends.
inline constexpr std::string_view kEndsBeforeKey = "moldau.link.copy.ends";
inline constexpr std::string_view kBeganKey = "moldau.link.copy.began";
inline constexpr std::string_view kDisputedFromKey = "moldau.link.disputed.from";
inline constexpr std::string_view kDisputedUptoKey = "moldau.link.disputed.upto";
inline constexpr std::string_view kFounderKey = "moldau.link.founder";
inline constexpr std::string_view kForkedAtKey = "moldau.link.forked.at";
inline constexpr std::string_view kSharedOriginsPrefix = "moldau.link.copy.kin.";
// The key of a partition's CopyNote (links/partition_state.h) is this prefix and the partition
// number. In a topic that merges other clusters' topics, a dot and Peer::topic_id follow.
inline constexpr std::string_view kCopyNotePrefix = "moldau.link.copy.note.";
// These settings store how far a link has read a topic that it merges into this one (see
// Peer::checkpoint). The key is this prefix, Peer::topic_id, a dot, and the index of a block of
// kCheckpointsInSetting partitions.
inline constexpr std::string_view kCheckpointsPrefix = "moldau.link.copy.read.";

// Each parse() returns false for a damaged text, and ignores fields that a later release has
// appended. Each print() returns an empty string for a value that is too long to be stored.
[[nodiscard]] bool parse(std::string_view text, std::string& value);
[[nodiscard]] std::string print(const std::string& value);
[[nodiscard]] bool parse(std::string_view text, std::vector<std::string>& value);
[[nodiscard]] std::string print(const std::vector<std::string>& value);
[[nodiscard]] bool parse(std::string_view text, std::int64_t& value);
[[nodiscard]] std::string print(std::int64_t value);
[[nodiscard]] bool parse(std::string_view text, base::Timestamp& value);
[[nodiscard]] std::string print(base::Timestamp value);
[[nodiscard]] bool parse(std::string_view text, base::TopicId& value);
[[nodiscard]] std::string print(const base::TopicId& value);
[[nodiscard]] bool parse(std::string_view text, std::vector<base::TopicId>& value);
[[nodiscard]] std::string print(const std::vector<base::TopicId>& value);
[[nodiscard]] bool parse(std::string_view text, Offsets& value);
[[nodiscard]] std::string print(const Offsets& value);
[[nodiscard]] bool parse(std::string_view text, Positions& value);
[[nodiscard]] std::string print(const Positions& value);
[[nodiscard]] bool parse(std::string_view text, std::optional<PromotionHistory>& value);
[[nodiscard]] std::string print(const std::optional<PromotionHistory>& value);
[[nodiscard]] bool parse(std::string_view text, config::Residency& value);
[[nodiscard]] std::string print(const config::Residency& value);
[[nodiscard]] bool parse(std::string_view text, Fence& value);
[[nodiscard]] std::string print(const Fence& value);
[[nodiscard]] bool parse(std::string_view text, Peer& value);
[[nodiscard]] std::string print(const Peer& value);
[[nodiscard]] bool parse(std::string_view text, Reader& value);
[[nodiscard]] std::string print(const Reader& value);
[[nodiscard]] bool parse(std::string_view text, Promotion& value);
[[nodiscard]] std::string print(const Promotion& value);
[[nodiscard]] bool parse(std::string_view text, Trim& value);
[[nodiscard]] std::string print(const Trim& value);
[[nodiscard]] bool parse(std::string_view text, Tail& value);
[[nodiscard]] std::string print(const Tail& value);
[[nodiscard]] bool parse(std::string_view text, TailOf& value);
[[nodiscard]] std::string print(const TailOf& value);
[[nodiscard]] bool parse(std::string_view text, Compacted& value);
[[nodiscard]] std::string print(const Compacted& value);
[[nodiscard]] bool parse(std::string_view text, RetentionPause& value);
[[nodiscard]] std::string print(const RetentionPause& value);
[[nodiscard]] bool parse(std::string_view text, Filling& value);
[[nodiscard]] std::string print(Filling value);
[[nodiscard]] bool parse(std::string_view text, Merged& value);
[[nodiscard]] std::string print(Merged value);

template <class Value>
[[nodiscard]] bool parse(std::string_view text, std::optional<Value>& value) {
  return parse(text, value.emplace());
}
template <class Value>
[[nodiscard]] std::string print(const std::optional<Value>& value) {
  return value ? print(*value) : std::string();
}

}  // namespace moldau::links::texts
