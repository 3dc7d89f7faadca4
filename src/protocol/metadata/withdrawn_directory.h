// The directory id by which a broker takes one replica offline for a while, its disk being full for
// instance. No broker registers such an id, so the replica leaves the ISR and cannot be elected, as
// with Kafka's id LOST. Unlike LOST it names the directory: a replica that returns from it has its
// records, and may be elected again. A value; any loop.
#pragma once

#include "base/uuid.h"

namespace moldau::metadata {

// Frozen: the metadata log holds these ids.
[[nodiscard]] constexpr base::DirectoryId withdrawn_from(const base::DirectoryId& directory) {
  return base::DirectoryId{base::Uuid{.msb = directory.uuid.msb, .lsb = ~directory.uuid.lsb}};
}

}  // namespace moldau::metadata
