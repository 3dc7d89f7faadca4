// Divides each link's limit in bytes per second among the brokers. A broker's share is proportional
// to the number of the link's partitions that it leads, and all its event loops draw on that share.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "metadata/image.h"
#include "replication/throttle.h"

namespace moldau::linker {

// Maps a link's name to this broker's throttle for it. A link without a limit has no entry. A
// throttle may be used from any event loop.
using LinkRates = std::map<std::string, std::shared_ptr<broker::ReplicationThrottle>>;

// Recomputes the shares of the broker `self` from the link settings and partition leaders in
// `image`.
void update_rates(LinkRates& rates, const metadata::Image& image, base::BrokerId self);

}  // namespace moldau::linker
