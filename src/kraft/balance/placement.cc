#include "balance/placement.h"

#include <algorithm>

#include "base/text.h"

namespace moldau::balance {

BrokerIds PlacedPartition::target() const {
  BrokerIds ids = replicas;
  for (const base::BrokerId broker : removing) std::erase(ids, broker);
  return ids;
}

std::int64_t Disk::bytes_above(int percent) const {
  if (total_bytes <= 0) return 0;
  percent = std::clamp(percent, 0, 100);
  // In two parts, since some network file systems report a size near the largest number.
  const std::int64_t limit = total_bytes / 100 * percent + total_bytes % 100 * percent / 100;
  return total_bytes - std::clamp<std::int64_t>(free_bytes, 0, total_bytes) - limit;
}

std::int64_t Disk::bytes_above_margin(int percent) const {
  // No disk gets above 100 %, so relief cannot undo a move there.
  return bytes_above(percent == 100 ? percent : percent - kDiskMarginPercent);
}

std::string broker_list(const BrokerIds& ids) {
  return base::join(ids, ",", &base::BrokerId::value);
}

}  // namespace moldau::balance
