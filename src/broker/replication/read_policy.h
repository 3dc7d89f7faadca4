// How a feature serves consumers whose position may come from another cluster, so that the log's
// own epochs and end do not tell whether it is right. One for each loop, used only there.
#pragma once

#include <expected>
#include <optional>
#include <string_view>

#include "replication/partition.h"

namespace moldau::broker {

class ReadPolicy {
 public:
  virtual ~ReadPolicy() = default;

  // Such a client proves its copy by the epochs of this very log, and so bypasses the policy.
  [[nodiscard]] virtual bool copies_log(std::string_view client_id) const = 0;
  // Where that epoch ends; nothing when the log tells it. Only when the log is prepared.
  [[nodiscard]] virtual std::expected<std::optional<base::Offset>, wire::ErrorCode> end_of_epoch(
      Partition& partition, base::LeaderEpoch requested) = 0;
  // False when the log alone decides on the fetch, as it does on most.
  [[nodiscard]] virtual bool decides(const Partition& partition,
                                     const replica::FetchPosition& position) const = 0;
  // In the place of Partition::read(). An epoch that it has accepted is removed from the terms.
  virtual rt::Task<ReadOutcome> read(Partition* partition, ReadTerms* terms) = 0;
};

}  // namespace moldau::broker
