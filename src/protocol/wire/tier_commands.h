// The words of ManageTier that both a broker and its client know (frozen). Pure; any loop.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "base/endian.h"
#include "base/ids.h"
#include "wire/unknown_tag.h"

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

// On AllocateProducerIds, with an int64: the block shall begin no lower.
inline constexpr std::uint32_t kLowestProducerIdTag = 19'930;

[[nodiscard]] inline UnknownTag lowest_producer_id_tag(base::ProducerId lowest) {
  std::array<std::byte, sizeof(std::int64_t)> bytes{};
  base::store_be(bytes.data(), lowest.value());
  return {.tag = kLowestProducerIdTag, .bytes = base::SharedBytes::copy_of(bytes)};
}

[[nodiscard]] inline base::ProducerId lowest_producer_id_in(const UnknownTags& tags) {
  const auto found = std::ranges::find(tags, kLowestProducerIdTag, &UnknownTag::tag);
  if (found == tags.end() || found->bytes.size() != sizeof(std::int64_t)) {
    return base::ProducerId(0);
  }
  return base::ProducerId(base::load_be<std::int64_t>(found->bytes.data()));
}

}  // namespace moldau::wire
