// The committers of a topic: the producers whose transactions have committed its groups' offsets,
// each with its latest epoch. They are the only trace of a transaction without records. Cuts and
// topic settings have them as one text (frozen). Pure; any loop.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace moldau::wire {

// A setting holds this much, which is over 1,000 producers.
inline constexpr std::size_t kCommittersBytesMax = 30'000;
// Ends a text that leaves some out.
inline constexpr std::string_view kMoreCommitters = "+";

using Committers = std::map<base::ProducerId, base::ProducerEpoch>;

[[nodiscard]] inline std::string committer_text(base::ProducerId id, base::ProducerEpoch epoch) {
  return "(" + std::to_string(id.value()) + "," + std::to_string(epoch.value()) + ")";
}

[[nodiscard]] inline std::string committers_text(const Committers& committers) {
  std::string text;
  for (const auto& [id, epoch] : committers) {
    const std::string one = committer_text(id, epoch);
    if (text.size() + one.size() >= kCommittersBytesMax) return text.append(kMoreCommitters);
    text += one;
  }
  return text;
}

}  // namespace moldau::wire
