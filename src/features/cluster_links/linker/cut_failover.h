// The first stage of a failover at a cut: it pins the cut, gives the groups its offsets, and stores
// the tails that the leaders have found. Loop 0.
#pragma once

#include <map>
#include <string>

#include "linker/home.h"

namespace moldau::linker {

// For all topics in that stage. Yields what holds them up.
rt::Task<std::map<base::TopicName, std::string>> settle_at_cuts(Home* home, broker::ImagePtr image,
                                                                const links::Reports* reports);

// Before a link is deleted, and its cut's offsets with it. Yields what has gone wrong.
rt::Task<std::string> leave_cut_to_groups(Home* home, broker::ImagePtr image, std::string link);

}  // namespace moldau::linker
