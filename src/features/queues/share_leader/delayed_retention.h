// Lets retention.ms count from the end of a share group's delay, for the records that the group has
// not finished. Otherwise a long delay would lose each job. One for each loop.
#pragma once

#include <cstddef>
#include <memory>

#include "apis/broker_services.h"
#include "replication/partition_feature.h"

namespace moldau::broker::share_leader {

[[nodiscard]] std::unique_ptr<PartitionFeature> make_delayed_retention(BrokerServices& broker,
                                                                       std::size_t loop);

}  // namespace moldau::broker::share_leader
