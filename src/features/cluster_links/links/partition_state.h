// The link state of single partitions, and its encoding as topic settings. A partition's leader
// stores a CopyNote: the first offset that the link has to copy, the source's leader epochs, a stop
// that waits for an operator's command, and the ranges that were skipped. Each note is a separate
// setting, so leaders never conflict. A merge also stores checkpoints. The code does no I/O and
// runs on any loop.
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

// The most skipped ranges that are stored for one partition. Older ranges are only counted.
inline constexpr std::size_t kSkipsKeptMax = 32;

// Why a link has stopped copying a partition. The numbers are stored, and must not change.
enum class StopKind : std::int8_t {
  // The source has deleted records before they were copied.
  kGap = 0,
  // The source has compacted records before they were copied, and may have removed tombstones.
  kCompacted = 1,
  // The source has lost records that were already copied.
  kLost = 2,
  // The source seems to have lost copied records, but its leader had an older epoch than those
  // records, and may just be a stale leader.
  kLostByOldLeader = 3,
};

[[nodiscard]] constexpr bool is_loss(StopKind kind) { return kind >= StopKind::kLost; }

// Records that a link has stopped copying a partition, because continuing would make the copy
// wrong.
struct Stop {
  StopKind kind = StopKind::kGap;
  // `from` and `to` bound the range that the local log lacks, or that the source has lost.
  BatchFingerprint from;
  BatchFingerprint to;
  base::Timestamp time{0};
  // If the source has lost records, the offset in the local log below which all records that were
  // copied from that source lie.
  base::Offset own_end{0};
  // True if the only evidence of lost records is that the source's metadata was rolled back.
  bool suspected = false;

  friend bool operator==(const Stop&, const Stop&) = default;
};

// A range of offsets that the link has passed over, because the source had deleted or compacted it.
struct Skip {
  bool compacted = false;
  base::Offset from{0};
  base::Offset to{0};
  base::Timestamp time{0};

  friend bool operator==(const Skip&, const Skip&) = default;
};

// A position in the source's metadata log that lies after the election that began the source
// partition's leader epoch `epoch`. As long as that log still has the position, the source has not
// reused any of the partition's leader epochs up to `epoch`.
struct EpochWitness {
  base::LeaderEpoch epoch{-1};
  // The position, as MetadataPast::mark() returns it; empty if none is known.
  std::string mark;

  // Builds the value from the five numbers in a result of MetadataPast::mark(). Returns the empty
  // value if `mark` has fewer, or if `epoch` is out of range.
  [[nodiscard]] static EpochWitness of(std::int64_t epoch, std::span<const std::int64_t> mark);

  friend bool operator==(const EpochWitness&, const EpochWitness&) = default;
};

// What a partition's leader stores about its copying from one source topic.
struct CopyNote {
  struct Epoch {
    base::LeaderEpoch epoch;
    base::Offset from;

    friend bool operator==(const Epoch&, const Epoch&) = default;
  };
  // Describes the rejoins of a merge. In a rejoin, the link goes back in the source's log because
  // the source has lost records. `count` is their number, and `from` is where the last one resumed.
  struct Rejoined {
    std::int64_t count = 0;
    BatchFingerprint from;
    // The Stop::own_end of the stop that the last rejoin ended. Batches that were merged below this
    // local offset say nothing about the source's current offsets.
    base::Offset own_end{0};

    friend bool operator==(const Rejoined&, const Rejoined&) = default;
  };

  // The first offset that the link has to copy. Records below it were deleted before the link
  // began, or were skipped. It is -1 until the link has reached the source.
  base::Offset owed_from{-1};
  // The topic's partition count when `owed_from` was first set.
  std::int64_t partitions = 0;
  // For a mirror, the newest few leader epochs of the source, with their first offsets.
  std::vector<Epoch> epochs;
  std::optional<Stop> stop;
  Rejoined rejoined;
  std::vector<Skip> skips;
  std::int64_t earlier_skips = 0;
  std::int64_t earlier_skipped_offsets = 0;
  // The fingerprint of the last copied batch, kept for when retention has emptied the mirror's log.
  BatchFingerprint last{};
  EpochWitness witness{};
  // The newest ranges that the link has passed by itself, because it took them for expired, or
  // all groups had finished with them. Unlike `skips`, they do not change how the link copies.
  std::vector<Skip> passed{};

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static CopyNote from(std::string_view text);

  [[nodiscard]] base::LeaderEpoch epoch_at(base::Offset offset) const;
  void learn_epoch(const record::BatchHeader& header);
  // Lets copying pass over the range at which the link has stopped: adds the range of `accepted` to
  // `skips`, and clears `stop`. The kind of `accepted` must be kGap or kCompacted.
  void skip(const Stop& accepted);
  // Adds the range of `gap` to `passed`, and lets copying continue behind it.
  void pass(const Stop& gap);
  // Returns the offset from which a mirror with that log start offset has its source's records. A
  // log may start at 0 although its link has begun later.
  [[nodiscard]] base::Offset first_copied(base::Offset log_start) const;
  // Returns the newest range in `skips` that the source had compacted before the link copied it, or
  // an empty Skip if there is none. Its `time` is when the link stopped at the range, and its `to`
  // was the source's end offset then. So no tombstone after the range is older than `time`.
  [[nodiscard]] Skip compaction_accepted() const;

  friend bool operator==(const CopyNote&, const CopyNote&) = default;
};

// A partition's CopyNote, with the key and the stored text that a conditional update of it needs.
struct StoredNote {
  std::string key;
  // The setting's value, exactly as it is stored.
  std::string text;
  std::int64_t step = 0;
  base::TopicId source_id;
  CopyNote note;

  // Makes `change` replace this note with `next`. The controller then applies the change only if
  // this note is still the stored one.
  void replace(Change& change, const CopyNote& next) const;
};

[[nodiscard]] StoredNote read_note(const config::Values& settings, base::TopicId source_id,
                                   std::size_t partition, bool merges);

inline constexpr std::size_t kCheckpointsInSetting = 128;

// How far a merging link has read one partition of its peer, the topic in the other cluster, with
// the evidence to validate that position.
struct Checkpoint {
  // How often the link had gone back because the source lost records (CopyNote::Rejoined) before
  // this checkpoint. Each such rejoin invalidates all earlier checkpoints.
  std::int64_t rejoins = 0;
  BatchFingerprint last;
  // The source's batches up to `last` were appended below the local offset `own_end`. The local
  // batch that ends there has the leader epoch `own_epoch`.
  base::Offset own_end{0};
  base::LeaderEpoch own_epoch{-1};
  // About when the link last had all that the peer had; 0 if unknown. It tells a new leader how
  // long an outage has lasted.
  base::Timestamp complete_at{0};
  // For a topic without compaction, true if the link has also taken the batches that the peer has
  // passed on. Release 0.21.0 takes none, and drops this mark.
  bool has_all_origins = false;

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static Checkpoint from(std::string_view text);

  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

[[nodiscard]] std::vector<Checkpoint> read_checkpoints(const config::Values& settings,
                                                       const Peer& peer, std::size_t partitions);
// Adds one setting to `change`: the checkpoints in `all` of up to kCheckpointsInSetting partitions,
// starting at partition `first`.
void write_checkpoints(Change& change, const config::Values& settings, const Peer& peer,
                       const std::vector<Checkpoint>& all, std::size_t first);

// Returns the keys of the topic settings that hold a damaged CopyNote or damaged checkpoints. It
// allocates nothing for intact ones.
[[nodiscard]] std::vector<std::string> unreadable_of_partitions(const config::Values& settings);

}  // namespace moldau::links
