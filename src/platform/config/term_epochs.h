// The leader epochs of a linked topic's terms. A term is the time in which one cluster accepts
// writes for the topic. Each promotion begins a term with epochs far above the earlier ones
// (epoch_jumps.h), so a consumer's leader epoch shows in which term it has read. The names and the
// text are frozen. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "config/epoch_jumps.h"
#include "config/value.h"

namespace moldau::config {

// Holds "FIRST-EPOCH;OFFSETS" for each promotion, the oldest first, separated by "|".
inline constexpr std::string_view kTermEpochsKey = "moldau.link.epochs";
// Holds the highest leader epoch that the topic had when it last truncated divergent records.
inline constexpr std::string_view kRewoundEpochKey = "moldau.link.epochs.rewound";

// The size limits of the setting moldau.link.epochs, which has an entry for each promotion. Beyond
// kTermEpochsBytesMax bytes, the oldest entries lose their offsets. Beyond kTermEpochsMax entries,
// the oldest are dropped.
inline constexpr std::size_t kTermEpochsBytesMax = 32'000;
inline constexpr std::size_t kTermEpochsMax = 100;

// Returns the lowest leader epoch that a promotion may give a topic whose highest epoch so far is
// `highest`; nothing if the epochs are used up.
[[nodiscard]] std::optional<base::LeaderEpoch> first_epoch_after(base::LeaderEpoch highest);
// Returns the leader epoch that a promotion in this cluster gives a topic whose highest epoch so
// far is `highest`; nothing if the epochs are used up. It depends on the cluster id, so that two
// rivals (mirror topics that are promoted without knowing of each other) can distinguish each
// other's epochs from their own.
[[nodiscard]] std::optional<base::LeaderEpoch> promoted_epoch_after(base::LeaderEpoch highest,
                                                                    std::string_view cluster_id);
// Given the leader epoch `first` that one cluster's promotion began with, returns an epoch above
// those of all its rivals: other mirrors of the topic that were promoted without knowing of that
// promotion.
[[nodiscard]] base::LeaderEpoch epoch_above_rivals(base::LeaderEpoch first);
// Reports whether `epoch` lies further above `own` than elections explain, so that a promotion must
// lie between them.
[[nodiscard]] bool is_of_later_term(base::LeaderEpoch epoch, base::LeaderEpoch own);

struct TermStart {
  base::LeaderEpoch first_epoch{0};
  // The partition's first offset after the promotion; -1 if unknown.
  base::Offset offset{-1};

  friend bool operator==(const TermStart&, const TermStart&) = default;
};

// Returns, for each promotion of the topic, the leader epoch and the offset at which the partition
// continued, the oldest first. The result is empty if moldau.link.epochs cannot be parsed.
[[nodiscard]] std::vector<TermStart> term_starts_of(const Values& topic,
                                                    base::PartitionIndex partition);
// Returns the leader epoch that the topic's last promotion began with; 0 if it was never promoted.
[[nodiscard]] base::LeaderEpoch term_epoch_of(const Values& topic);
// Returns `text`, a value of moldau.link.epochs, with an entry for one more promotion. `starts` has
// each partition's first offset after that promotion, or is empty if those are not known.
[[nodiscard]] std::string with_term(std::string_view text, base::LeaderEpoch first_epoch,
                                    const std::vector<base::Offset>& starts);

}  // namespace moldau::config
