// Tagged fields of our own with what a client cannot see otherwise, and needs for a verdict on
// racks. Kafka neither sends nor reads them. Pure; any loop.
#pragma once

#include <cstdint>

#include "metadata/rack_loss.h"
#include "wire/tag_content.h"

namespace moldau::metadata {

// Frozen. In a DescribeQuorum response: the racks of the controllers.
inline constexpr std::uint32_t kControllerRacksTag = 20'110;
// Frozen. In a topic that ACLs hide (wire/hidden_topics.h): the racks and regions of its minimum.
inline constexpr std::uint32_t kHiddenRackRuleTag = 20'111;

[[nodiscard]] inline wire::UnknownTag controller_racks_tag(const NodeRacks& racks) {
  wire::Writer out;
  out.array(racks.size(), true);
  for (const auto& [id, rack] : racks) {
    out.i32(id.value());
    out.string(rack, true);
  }
  return wire::finish_tag(kControllerRacksTag, out);
}

// Empty if the field is missing or malformed.
[[nodiscard]] inline NodeRacks controller_racks_in(const wire::UnknownTags& tags) {
  wire::Reader in(wire::tag_content(tags, kControllerRacksTag));
  NodeRacks racks;
  for (std::size_t left = in.array(true, false).value_or(0); left > 0 && in.ok(); --left) {
    const base::BrokerId id(in.i32());
    racks[id] = in.string(true, false).value_or("");
  }
  return in.ok() ? racks : NodeRacks();
}

[[nodiscard]] inline wire::UnknownTag hidden_rack_rule_tag(const Minimum& minimum) {
  wire::Writer out;
  out.i32(minimum.racks);
  out.i32(minimum.regions);
  return wire::finish_tag(kHiddenRackRuleTag, out);
}

// No rule if the field is missing or malformed.
[[nodiscard]] inline Minimum hidden_rack_rule_in(const wire::UnknownTags& tags) {
  wire::Reader in(wire::tag_content(tags, kHiddenRackRuleTag));
  const Minimum minimum{.racks = in.i32(), .regions = in.i32()};
  return in.ok() ? minimum : Minimum();
}

}  // namespace moldau::metadata
