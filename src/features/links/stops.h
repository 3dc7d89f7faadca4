// What the leader of a partition stores about its copy of a source: from where it owes records, the
// source's leader epochs, a stop that waits for a command, and the ranges that were skipped. Each
// partition has a setting of its own, so leaders never get in each other's way. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "links/continuity.h"
#include "links/linked_topic.h"
#include "wire/describe_links_response.h"
#include "wire/link_stops.h"

namespace moldau::links {

// The names are frozen. This one is followed by the partition, and in a merged topic by a dot and
// the id of the peer's topic.
inline constexpr std::string_view kCopyNotePrefix = "moldau.link.copy.note.";
// The step in which the topic last began to fail back. Older notes are of a log that is gone.
inline constexpr std::string_view kNotesFromKey = "moldau.link.copy.since";
// What moldau.link.ends was before a rejoin borrowed it, behind a "=".
inline constexpr std::string_view kEndsBeforeKey = "moldau.link.copy.ends";
// Never stored: a source tells other clusters by it at which offsets it began as a mirror.
inline constexpr std::string_view kBeganKey = "moldau.link.copy.began";

// Of each partition. Older ranges are only counted.
inline constexpr std::size_t kSkipsKeptMax = 32;

// The numbers are stored (frozen).
enum class StopKind : std::int8_t {
  kGap = 0,        // the source has deleted records before they were copied
  kCompacted = 1,  // it has compacted them, and may have removed tombstones
  kLost = 2,       // it has lost records that were copied
  // The same, but its leader was of an older epoch than the copy, and may merely be deposed.
  kLostByOldLeader = 3,
};

[[nodiscard]] constexpr bool is_loss(StopKind kind) { return kind >= StopKind::kLost; }

struct Stop {
  StopKind kind = StopKind::kGap;
  Mark from;  // the range that is missing here, or lost there
  Mark to;
  base::Timestamp time{0};
  base::Offset own_end{0};  // of a loss: all that the log here has of that source lies below

  friend bool operator==(const Stop&, const Stop&) = default;
};

struct Skip {
  bool compacted = false;
  base::Offset from{0};
  base::Offset to{0};
  base::Timestamp time{0};

  friend bool operator==(const Skip&, const Skip&) = default;
};

struct CopyNote {
  struct Epoch {
    base::LeaderEpoch epoch;
    base::Offset from;

    friend bool operator==(const Epoch&, const Epoch&) = default;
  };
  // A merge that has gone back to where its source diverged.
  struct Rejoined {
    std::int64_t count = 0;
    Mark from;
    base::Offset own_end{0};  // imports below it say nothing about the source's present offsets

    friend bool operator==(const Rejoined&, const Rejoined&) = default;
  };

  // Records below were gone before the link began, or were skipped. -1 until it has seen the
  // source.
  base::Offset owed_from{-1};
  std::int64_t partitions = 0;  // that the topic had then
  std::vector<Epoch> epochs;    // of a mirror's source; the newest few
  std::optional<Stop> stop;
  Rejoined rejoined;
  std::vector<Skip> skips;
  std::int64_t earlier_skips = 0;
  std::int64_t earlier_skipped_offsets = 0;

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static CopyNote from(std::string_view text);

  [[nodiscard]] base::LeaderEpoch epoch_at(base::Offset offset) const;
  void learn_epoch(const record::BatchHeader& header);
  // Keeps the range of a stop that is no loss, and ends that stop.
  void skip(const Stop& accepted);
  // The newest compacted range. No tombstone behind it is older than its time.
  [[nodiscard]] Skip compaction_accepted() const;

  friend bool operator==(const CopyNote&, const CopyNote&) = default;
};

// A note, with what a change of it has to know.
struct StoredNote {
  std::string key;
  std::string text;  // as it is stored
  std::int64_t step = 0;
  base::TopicId source_id;
  CopyNote note;

  // Adds the new note to a change of its topic, which then holds only while this one is stored.
  void replace(Change& change, const CopyNote& next) const;
};

// `source_id` is the topic that the partition copies now.
[[nodiscard]] StoredNote note_of(const LocalTopic& topic, base::TopicId source_id,
                                 std::size_t partition);
// Of all partitions that the link copies, or has copied, into the topic.
[[nodiscard]] std::vector<StoredNote> notes_of(const LocalTopic& topic, std::string_view link);

// The value of kBeganKey. Empty unless a partition began above offset 0.
[[nodiscard]] std::string beginnings_of(const LocalTopic& topic);

// Whether the source has shown that the cause of the stop is gone.
[[nodiscard]] bool ends_by_itself(const Stop& stop, Continuity found);
// What has happened, and the command that ends the stop.
[[nodiscard]] std::string stop_text(const Stop& stop, std::string_view link, bool merges);

// Adds the topic's stored stops and skipped ranges, and gives it the state that follows from them.
void tell_stops(wire::DescribeLinksResponse::Topic& told, const LocalTopic& topic,
                std::string_view link);

// The changes that skip the gaps which stop the link now, or that rejoin where its source has lost
// records. They are for the named topics, or for all; the error says that one has no such stop.
[[nodiscard]] std::expected<std::vector<Change>, std::string> plan_end_of_stops(
    const metadata::Image& image, std::string_view link, const std::vector<base::TopicName>& named,
    bool rejoins);

// What the step of a topic into another state means for its notes.
void carry_notes(Change& change, const LocalTopic& topic, config::LinkState next);
// Of no use to another cluster.
[[nodiscard]] inline bool is_continuity_key(std::string_view key) {
  return key.starts_with(wire::kContinuityKeyPrefix);
}

}  // namespace moldau::links
