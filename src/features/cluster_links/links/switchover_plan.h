// Makes the topics of one switchover (a promotion of mirrors while their source runs) change state
// together, without waiting for any other topic. The code does no I/O and runs on any loop.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

using Plans = std::map<base::TopicName, Plan>;
using Switchover = std::vector<LocalTopic>;

// Returns the id of the switchover for which the topic is draining, that is, copying the source's
// remaining records. It is empty if the topic is not draining, or the switchover has no id.
[[nodiscard]] std::string_view switchover_of(const LocalTopic& topic [[clang::lifetimebound]]);

// Returns the link's switchovers in which every topic has copied all its records. For the other
// switchovers it edits `plans`, so that no topic gets ahead: a topic that has all its records loses
// its planned change to the phase Sealing, and if one topic's plan cancels the switchover, all do.
[[nodiscard]] std::vector<Switchover> drained_switchovers(const Situation& situation,
                                                          std::string_view link, Plans& plans);

}  // namespace moldau::links
