// A broker takes one replica offline for a while, for instance when its disk is full, by assigning
// it a "withdrawn" directory id. No broker registers such an id, so the replica leaves the ISR and
// cannot be elected, as with Kafka's DirectoryId.LOST. Unlike LOST, the id still identifies the
// directory: a replica that comes back online has its records, and may be elected again. The
// function is pure, and runs on any loop.
#pragma once

#include "base/uuid.h"

namespace moldau::metadata {

// Returns the withdrawn id for `directory`. The mapping is frozen, because the metadata log holds
// these ids.
[[nodiscard]] constexpr base::DirectoryId withdrawn_from(const base::DirectoryId& directory) {
  return base::DirectoryId{base::Uuid{.msb = directory.uuid.msb, .lsb = ~directory.uuid.lsb}};
}

}  // namespace moldau::metadata
