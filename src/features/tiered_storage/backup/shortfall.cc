#include "backup/shortfall.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "tiering/debts.h"
#include "wire/tier_commands.h"

namespace moldau::backup {

std::optional<wire::ManageTierResponse::Finding> find_shortfall(const PartitionEnds& ends) {
  namespace kind = wire::tier_word;
  const auto found = [&ends](std::string_view which, std::string text, bool unsafe = true) {
    return wire::ManageTierResponse::Finding{.kind = std::string(which),
                                             .subject = ends.name,
                                             .text = std::move(text),
                                             .unsafe = unsafe};
  };
  const tier::Manifest none;
  const tier::Manifest& manifest = ends.manifest == nullptr ? none : *ends.manifest;
  const auto& leader = *ends.leader;
  if (manifest.state == tier::State::kTakenOver) {
    return found(kind::kStore, "cluster " + manifest.heir + " has taken it over");
  }
  // A store that has gone back to before the tier was turned on again lacks what was freed since.
  const bool lacks_freed =
      (manifest.state == tier::State::kOff ||
       (ends.manifest != nullptr && tiering::is_of_removed_tier(manifest, ends.switches))) &&
      leader.start_offset < leader.local_start_offset;
  if (manifest.state != tier::State::kLive && !lacks_freed) {
    return found(kind::kStore,
                 "its manifest says that it is deleted or not tiered, so a restore would bring "
                 "back none of its records");
  }
  const base::Offset end =
      lacks_freed ? leader.start_offset : std::max(manifest.end, leader.start_offset);
  if (end < leader.local_start_offset) {
    return found(
        kind::kMissing,
        fmt::format("offsets {} to {}: neither a manifest nor the leader's disk has them, as when "
                    "the store has gone back to an older copy. Put the newer manifest and objects "
                    "back. Or restore the orphans, if any are listed, and let each other replica "
                    "lead, since its disk may still have them. {}",
                    end.value(), leader.local_start_offset.value() - 1,
                    how_to_give_up(ends.name, end)));
  }
  if (ends.manifest == nullptr) return found(kind::kMissing, "its manifest is not in the store");
  if (leader.known && end < leader.copied_offset) {
    return found(
        kind::kMissing,
        fmt::format("offsets {} to {}: its leader has copied them, and the manifest lacks them. "
                    "The store has gone back, or the brokers differ in moldau.tier.url",
                    end.value(), leader.copied_offset.value() - 1));
  }
  if (!leader.known && leader.local_start_offset == base::kNoOffset) {
    return found(
        kind::kUnknown,
        fmt::format(
            "the store ends at offset {}, and no leader has confirmed that it has the rest: {}",
            manifest.end.value(),
            leader.problem.empty() ? "see `moldau tier status`" : leader.problem));
  }
  // The leader reports the debts of the manifest that it has last read.
  if (!leader.known || ends.is_held || manifest.start >= leader.start_offset) return std::nullopt;
  return found(kind::kOwed,
               fmt::format("the store has gone back, so a restore would bring records below the "
                           "log start {}; its leader corrects that within moldau.tier.sync.ms",
                           leader.start_offset.value()),
               false);
}

std::string how_to_give_up(std::string_view partition, base::Offset offset) {
  const std::size_t dash = partition.rfind('-');
  return fmt::format(
      "If no copy is left, `moldau tier give-up {} --partition {} --offset {}` shows what readers "
      "would skip",
      partition.substr(0, dash), partition.substr(dash + 1), offset.value());
}

}  // namespace moldau::backup
