// The committers of a topic are the producers whose transactions have committed a group's offsets
// for it, each with its latest epoch. They are the only trace of a transaction that wrote no
// records. The list is stored as one text, whose format is frozen, in topic settings and in a
// wire::Cut (end offsets that split no transaction). Pure; any loop.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace moldau::wire {

// The size limit of committers_text(), so that it fits into a setting. It is enough for over 1,000
// producers.
inline constexpr std::size_t kCommittersBytesMax = 30'000;
// committers_text() ends with this if it had to leave some producers out.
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
