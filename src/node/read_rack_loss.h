// What only the quorum's leader can tell: which voters keep up, and so whether the cluster could
// lose a rack. Loop 0.
#pragma once

#include <map>
#include <optional>

#include "metadata/rack_loss.h"
#include "node/broker.h"

namespace moldau::broker {

// Whether each voter keeps up. It is empty unless this node leads the quorum.
[[nodiscard]] rt::Task<std::map<base::BrokerId, bool>> read_voters(Broker* broker);

// Nothing where there is no verdict. It lets other tasks run in between.
[[nodiscard]] rt::Task<std::optional<bool>> can_lose_a_site(Broker* broker,
                                                            metadata::SiteKind kind);

}  // namespace moldau::broker
