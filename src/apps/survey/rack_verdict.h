// Whether a cluster could lose a rack or a region, in words and with the fixes. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "survey/node_loss.h"

namespace moldau::survey {

struct RackVerdict {
  // Nothing with fewer than two, or if something that decides it is unknown.
  std::optional<bool> can_lose_a_rack;
  std::optional<bool> can_lose_a_region;
  std::vector<NodeLossRisk> risks;
  // Set if there is no verdict because only some nodes have a rack.
  std::optional<NodeLossRisk> unknown_racks;
};

[[nodiscard]] RackVerdict judge_rack_loss(const CheckFacts& facts);

}  // namespace moldau::survey
