// ReadPolicy lets a feature serve consumers whose position may come from another cluster, so that
// the log's own epochs and end do not show whether the position is valid. There is one for each
// loop, used only there.
#pragma once

#include <expected>
#include <optional>
#include <string_view>

#include "replication/partition.h"

namespace moldau::broker {

class ReadPolicy {
 public:
  virtual ~ReadPolicy() = default;

  // Reports whether the client is one that replicates this log, such as another cluster's link.
  // Such a client checks its copy against the log's real leader epochs, so it bypasses the policy.
  [[nodiscard]] virtual bool copies_log(std::string_view client_id) const = 0;
  // Returns the end offset of the requested leader epoch, or nothing if the log's own epochs apply.
  // The log must be prepared.
  [[nodiscard]] virtual std::expected<std::optional<base::Offset>, wire::ErrorCode> end_of_epoch(
      Partition& partition, base::LeaderEpoch requested) = 0;
  // Reports whether the fetch has to go through read() below. Most fetches do not.
  [[nodiscard]] virtual bool decides(const Partition& partition,
                                     const replica::FetchPosition& position) const = 0;
  // Serves a read in place of Partition::read(). If the policy accepts the consumer's last fetched
  // epoch, it clears that epoch in `terms`, so that it is not checked against the log's own epochs.
  virtual rt::Task<ReadOutcome> read(Partition* partition, ReadTerms* terms) = 0;
};

}  // namespace moldau::broker
