// Encodes the producer snapshot that a node writes to its own disk.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/time.h"
#include "logstate/producer_snapshot.h"
#include "rt/loop.h"

namespace moldau::storage {

// Returns the bytes of the snapshot. While the cluster has not confirmed this node's clock, the
// clock may be behind, and producers stamped with it would expire early. So the producers then get
// a time in the future, which the first check for expiry replaces.
[[nodiscard]] inline base::SharedBytes encode_producers(const logstate::ProducerState& producers,
                                                        const rt::Loop& loop) {
  const rt::TimeBounds time = loop.time_bounds();
  return logstate::encode_producer_snapshot(
      producers, time.is_known() ? time.stamp : base::Timestamp(INT64_MAX));
}

}  // namespace moldau::storage
