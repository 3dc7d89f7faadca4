// Makes the partitions of one loop reject the records that their topic's moldau.schema.* settings
// do not allow. Partitions of other topics get no checks, and bear no cost.
#pragma once

#include <chrono>
#include <memory>

#include "registry_host/schema_lookup.h"
#include "replication/partition_feature.h"
#include "rt/loop.h"

namespace moldau::broker {

// After a schema lookup that did not find what a record needs, a loop waits this long before its
// next lookup. That bounds the load that a flood of unknown ids puts on the registry's leader.
inline constexpr std::chrono::milliseconds kPauseAfterFruitlessLookup{2};

// Creates the feature for one loop. `lookup` is used only while requests are being served.
[[nodiscard]] std::unique_ptr<PartitionFeature> make_produce_checks(SchemaLookup& lookup,
                                                                    rt::Loop& loop, bool has_acls);

}  // namespace moldau::broker
