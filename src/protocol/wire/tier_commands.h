// The words of ManageTier that both a broker and its client know (frozen). Pure; any loop.
#pragma once

#include <cstdint>
#include <string_view>

namespace moldau::wire {

enum class TierCommand : std::int8_t {
  kStatus = 0,
  kListClusters = 1,
  kCheck = 2,
  kSync = 3,
  kRestore = 4,
  kFork = 5,  // prepares a fork's manifests
  kRemove = 6,
  kGiveUp = 7,
};

// The kinds of findings.
namespace tier_word {
inline constexpr std::string_view kStore = "store";
inline constexpr std::string_view kBackup = "backup";
inline constexpr std::string_view kBehind = "behind";
inline constexpr std::string_view kUnknown = "unknown";
inline constexpr std::string_view kNotTiered = "not-tiered";
inline constexpr std::string_view kMissing = "missing";
inline constexpr std::string_view kDamaged = "damaged";
inline constexpr std::string_view kOrphaned = "orphaned";
inline constexpr std::string_view kOwed = "owed";
inline constexpr std::string_view kNotRead = "not-read";
inline constexpr std::string_view kNotRestored = "not-restored";
inline constexpr std::string_view kChanged = "changed";
inline constexpr std::string_view kTransaction = "transaction";
inline constexpr std::string_view kNote = "note";
inline constexpr std::string_view kRemove = "remove";
inline constexpr std::string_view kGiveUp = "give-up";
}  // namespace tier_word

}  // namespace moldau::wire
