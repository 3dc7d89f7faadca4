// The leader epochs of a linked topic's terms. Each promotion begins a range of epochs far above
// the earlier ones, so a consumer's epoch tells in which term it has read. The names and the text
// are frozen. Pure; any loop.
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

// "FIRST-EPOCH;OFFSETS" for each promotion, the oldest first, with "|" between. It is no part of
// the lineage's text, which older releases could not read then.
inline constexpr std::string_view kTermEpochsKey = "moldau.link.epochs";
// The topic's highest leader epoch when it last gave up a tail.
inline constexpr std::string_view kRewoundEpochKey = "moldau.link.epochs.rewound";

// Beyond these the text forgets the offsets of its oldest terms, and then those terms.
inline constexpr std::size_t kTermEpochsBytesMax = 32'000;
inline constexpr std::size_t kTermEpochsMax = 100;

// The least first epoch of the term that follows; nothing when the epochs are used up.
[[nodiscard]] std::optional<base::LeaderEpoch> first_epoch_after(base::LeaderEpoch highest);
// That of a promotion in this cluster. It depends on the cluster, so that two rivals, which are
// promoted without knowing of each other, can tell each other's epochs from their own.
[[nodiscard]] std::optional<base::LeaderEpoch> promoted_epoch_after(base::LeaderEpoch highest,
                                                                    std::string_view cluster_id);
// The rivals of the term that begins with `first` have epochs below this one.
[[nodiscard]] base::LeaderEpoch epoch_above_rivals(base::LeaderEpoch first);
// Whether more than elections lie between the two.
[[nodiscard]] bool is_of_later_term(base::LeaderEpoch epoch, base::LeaderEpoch own);

struct TermStart {
  base::LeaderEpoch first_epoch{0};
  base::Offset offset{-1};  // -1: not known

  friend bool operator==(const TermStart&, const TermStart&) = default;
};

// The oldest comes first. Empty for a text that cannot be read.
[[nodiscard]] std::vector<TermStart> term_starts_of(const Values& topic,
                                                    base::PartitionIndex partition);
// Of the last term; 0 for a topic that was never promoted.
[[nodiscard]] base::LeaderEpoch term_epoch_of(const Values& topic);
// The text with one more term. `starts` is empty when they are not known.
[[nodiscard]] std::string with_term(std::string_view text, base::LeaderEpoch first_epoch,
                                    const std::vector<base::Offset>& starts);

}  // namespace moldau::config
