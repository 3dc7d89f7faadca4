// Makes the partitions of one loop refuse the records that their topic's moldau.schema.* settings
// do not allow. Partitions of other topics get no rules, and pay nothing.
#pragma once

#include <chrono>
#include <memory>

#include "registry_host/schema_lookup.h"
#include "replication/partition_feature.h"
#include "rt/loop.h"

namespace moldau::broker {

// After a question to the registry that has not helped a record, a loop waits so long with its next
// one. That bounds what a flood of unknown ids costs the registry's leader.
inline constexpr std::chrono::milliseconds kPauseAfterFruitlessLookup{2};

// `lookup` is used only while requests run.
[[nodiscard]] std::unique_ptr<PartitionFeature> make_produce_checks(SchemaLookup& lookup,
                                                                    rt::Loop& loop, bool has_acls);

}  // namespace moldau::broker
