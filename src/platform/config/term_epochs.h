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

// Holds "FIRST-EPOCH;OFFSETS" for each promotion, the oldest first, separated by "|". It is no part
// of moldau.link.lineage.terms, because older releases could then not read that setting.
inline constexpr std::string_view kTermEpochsKey = "moldau.link.epochs";
// Holds the highest leader epoch that the topic had when it last truncated divergent records.
inline constexpr std::string_view kRewoundEpochKey = "moldau.link.epochs.rewound";

// The limits of moldau.link.epochs. Beyond the first it drops the offsets of its oldest terms, and
// beyond the second those terms.
inline constexpr std::size_t kTermEpochsBytesMax = 32'000;
inline constexpr std::size_t kTermEpochsMax = 100;

// Returns the lowest first epoch of a term that follows the epoch `highest`; nothing if the epochs
// are used up.
[[nodiscard]] std::optional<base::LeaderEpoch> first_epoch_after(base::LeaderEpoch highest);
// Returns the first epoch of a term that begins with a promotion in this cluster; nothing if the
// epochs are used up. It depends on the cluster id, so that two rivals (mirror topics that are
// promoted without knowing of each other) can distinguish each other's epochs from their own.
[[nodiscard]] std::optional<base::LeaderEpoch> promoted_epoch_after(base::LeaderEpoch highest,
                                                                    std::string_view cluster_id);
// Returns an epoch above those of all rivals of the term that begins with `first`.
[[nodiscard]] base::LeaderEpoch epoch_above_rivals(base::LeaderEpoch first);
// Reports whether `epoch` lies further above `own` than elections explain, so that a promotion must
// lie between them.
[[nodiscard]] bool is_of_later_term(base::LeaderEpoch epoch, base::LeaderEpoch own);

struct TermStart {
  base::LeaderEpoch first_epoch{0};
  base::Offset offset{-1};  // the term's first offset in the partition; -1 if unknown

  friend bool operator==(const TermStart&, const TermStart&) = default;
};

// Returns where each term begins in the partition, the oldest first. The result is empty if
// moldau.link.epochs cannot be parsed.
[[nodiscard]] std::vector<TermStart> term_starts_of(const Values& topic,
                                                    base::PartitionIndex partition);
// Returns the first epoch of the last term; 0 for a topic that was never promoted.
[[nodiscard]] base::LeaderEpoch term_epoch_of(const Values& topic);
// Returns `text`, a value of moldau.link.epochs, with one more term. `starts` has the term's first
// offset in each partition, or is empty if those are not known.
[[nodiscard]] std::string with_term(std::string_view text, base::LeaderEpoch first_epoch,
                                    const std::vector<base::Offset>& starts);

}  // namespace moldau::config
