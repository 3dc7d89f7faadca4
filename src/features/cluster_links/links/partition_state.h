// The codec's half for partitions. A leader stores a note about its copy of a source: from where it
// owes records, the source's leader epochs, a stop that waits for a command, and the ranges that
// were skipped. Each has a setting of its own, so leaders never get in each other's way. A merge
// stores checkpoints too. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "link_state/topic_state.h"
#include "links/continuity.h"

namespace moldau::links {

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
  bool suspected = false;   // of a loss: only the source's metadata speaks of it

  friend bool operator==(const Stop&, const Stop&) = default;
};

struct Skip {
  bool compacted = false;
  base::Offset from{0};
  base::Offset to{0};
  base::Timestamp time{0};

  friend bool operator==(const Skip&, const Skip&) = default;
};

// A place in the source's metadata log behind the election of a leader epoch. While the source has
// that place, it has given no epoch up to this one to the partition twice.
struct EpochWitness {
  base::LeaderEpoch epoch{-1};
  std::string mark;  // of MetadataPast; empty: there is no witness

  // None unless the numbers are those of a mark.
  [[nodiscard]] static EpochWitness of(std::int64_t epoch, std::span<const std::int64_t> mark);

  friend bool operator==(const EpochWitness&, const EpochWitness&) = default;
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
  Mark last{};  // of the last batch of a mirror that retention has emptied
  EpochWitness witness{};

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

[[nodiscard]] StoredNote read_note(const config::Values& settings, base::TopicId source_id,
                                   std::size_t partition, bool merges);

inline constexpr std::size_t kCheckpointsInSetting = 128;

struct Checkpoint {
  std::int64_t rejoins = 0;  // before it; a rejoin makes all earlier checkpoints void
  Mark last;
  // The imports up to `last` lie below this offset here, which ends a batch of this epoch.
  base::Offset own_end{0};
  base::LeaderEpoch own_epoch{-1};

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static Checkpoint from(std::string_view text);

  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

[[nodiscard]] std::vector<Checkpoint> read_checkpoints(const config::Values& settings,
                                                       const Peer& peer, std::size_t partitions);
// Those that share the setting which begins at partition `first`.
void write_checkpoints(Change& change, const config::Values& settings, const Peer& peer,
                       const std::vector<Checkpoint>& all, std::size_t first);

// The keys of damaged notes and checkpoints. It allocates nothing for the others.
[[nodiscard]] std::vector<std::string> unreadable_of_partitions(const config::Values& settings);

}  // namespace moldau::links
