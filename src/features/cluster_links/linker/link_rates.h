// A link's limit in bytes a second, as it holds on one broker. Each broker gets the part of the
// limit that it leads of the link's partitions, and its loops draw on that together.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "metadata/image.h"
#include "replication/throttle.h"

namespace moldau::linker {

// By the link's name; only of links with a limit. A throttle is for any loop.
using LinkRates = std::map<std::string, std::shared_ptr<broker::ReplicationThrottle>>;

void update_rates(LinkRates& rates, const metadata::Image& image, base::BrokerId self);

}  // namespace moldau::linker
