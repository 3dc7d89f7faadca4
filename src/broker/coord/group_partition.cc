#include "coord/group_partition.h"

#include <cstdlib>
#include <limits>

#include "base/assert.h"
#include "coord/internal/utf16.h"

namespace moldau::coord {

base::PartitionIndex partition_of_group(const base::GroupId& group, std::int32_t partitions) {
  ASSERT(partitions > 0);
  const std::int32_t hash = java_hash(group.view());
  // The smallest int has no positive counterpart; Kafka takes 0 for it.
  const std::int32_t positive =
      hash == std::numeric_limits<std::int32_t>::min() ? 0 : std::abs(hash);
  return base::PartitionIndex(positive % partitions);
}

}  // namespace moldau::coord
