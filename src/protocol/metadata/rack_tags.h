// Tagged fields of our own that give a client what it needs to judge whether the cluster could lose
// a rack, and cannot see otherwise: the controllers' racks, and the racks and regions that a commit
// needs in a topic that the client may not describe. Kafka neither sends nor reads them. Pure; any
// loop.
#pragma once

#include <utility>

#include "metadata/rack_loss.h"
#include "wire/admin_tags.h"

namespace moldau::metadata {

[[nodiscard]] inline wire::UnknownTag controller_racks_tag(const NodeRacks& racks) {
  wire::ControllerRacksBody body;
  for (const auto& [id, rack] : racks) body.controllers.push_back({.id = id, .rack = rack});
  return wire::controller_racks_body_tag(body);
}

// Returns the controllers' racks from `tags`; empty if the field is missing or malformed.
[[nodiscard]] inline NodeRacks controller_racks_in(const wire::UnknownTags& tags) {
  auto body = wire::controller_racks_body_in(tags);
  if (!body) return {};
  NodeRacks racks;
  for (auto& [id, rack] : body->controllers) racks[id] = std::move(rack);
  return racks;
}

[[nodiscard]] inline wire::UnknownTag hidden_rack_rule_tag(const Minimum& minimum) {
  return wire::hidden_rack_rule_body_tag({.racks = minimum.racks, .regions = minimum.regions});
}

// Returns the racks and regions that a commit needs in a topic that the client may not describe
// (wire/hidden_topics.h). If the field is missing or malformed, both are 1, which is no
// restriction.
[[nodiscard]] inline Minimum hidden_rack_rule_in(const wire::UnknownTags& tags) {
  const auto body = wire::hidden_rack_rule_body_in(tags);
  return body ? Minimum{.racks = body->racks, .regions = body->regions} : Minimum();
}

}  // namespace moldau::metadata
