// Judges whether a cluster would survive the loss of a rack or a region, and describes each risk
// with its fix. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "survey/node_loss.h"

namespace moldau::survey {

struct RackVerdict {
  // Each is nullopt if the cluster has fewer than two racks (or regions), or if a fact that decides
  // the answer is unknown.
  std::optional<bool> can_lose_a_rack;
  std::optional<bool> can_lose_a_region;
  std::vector<NodeLossRisk> risks;
  // moldau.residency keeps these in one region on purpose, so that verdict leaves them out.
  std::vector<std::string> topics_in_one_region;
  // Set if there is no verdict because only some nodes have a rack.
  std::optional<NodeLossRisk> unknown_racks;
};

[[nodiscard]] RackVerdict judge_rack_loss(const CheckFacts& facts);

}  // namespace moldau::survey
