// Reads what only the quorum's leader knows: which voters keep up with the metadata log, and so
// whether the cluster could survive the loss of a rack. It runs on loop 0.
#pragma once

#include <map>
#include <optional>

#include "metadata/rack_loss.h"
#include "node/broker.h"

namespace moldau::broker {

// Returns for each voter whether it keeps up. The map is empty unless this node leads the quorum.
[[nodiscard]] rt::Task<std::map<base::BrokerId, bool>> read_voters(Broker* broker);

// Returns whether the cluster could survive the loss of any one rack or region, as `kind` says, or
// nullopt if that cannot be judged. It yields to other tasks while it works.
[[nodiscard]] rt::Task<std::optional<bool>> can_lose_a_site(Broker* broker,
                                                            metadata::SiteKind kind);

}  // namespace moldau::broker
