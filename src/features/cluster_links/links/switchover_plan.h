// The topics of one switchover go together, and wait for no other topic. Pure; any loop.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

using Plans = std::map<base::TopicName, Plan>;
using Switchover = std::vector<LocalTopic>;

// Empty unless the topic drains, in a switchover that has an id.
[[nodiscard]] std::string_view switchover_of(const LocalTopic& topic [[clang::lifetimebound]]);

// Yields the link's switchovers whose topics all have their records. In the others no topic keeps
// the change that seals it, and when one becomes a mirror again, all do.
[[nodiscard]] std::vector<Switchover> drained_switchovers(const Situation& situation,
                                                          std::string_view link, Plans& plans);

}  // namespace moldau::links
