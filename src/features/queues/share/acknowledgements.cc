// The checks of one batch.
#include "share/acknowledgements.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace moldau::share {

std::optional<std::vector<Acknowledgement>> runs_of(std::span<const AckBatch> batches) {
  std::vector<Acknowledgement> runs;
  for (const AckBatch& batch : batches) {
    if (!add_batch(runs, batch.first, batch.last, batch.types, batch.may_renew))
      return std::nullopt;
  }
  return runs;
}

bool add_batch(std::vector<Acknowledgement>& runs, base::Offset first, base::Offset last,
               std::span<const std::int8_t> types, bool may_renew) {
  // No log gets so far, and sizes cannot overflow below it.
  constexpr base::Offset kLastMax{std::numeric_limits<std::int64_t>::max() - 2};
  const base::Offset last_before = runs.empty() ? base::kNoOffset : runs.back().offsets.end - 1;
  if (first > last || first < last_before || last > kLastMax || types.empty()) return false;
  if (types.size() > 1 && std::cmp_not_equal(last - first, types.size() - 1)) return false;
  const std::int8_t most = std::to_underlying(may_renew ? AckType::kRenew : AckType::kReject);
  if (std::ranges::any_of(types, [most](std::int8_t type) { return type < 0 || type > most; })) {
    return false;
  }
  const std::int64_t step = types.size() == 1 ? last - first + 1 : 1;
  for (const std::int8_t number : types) {
    const auto type = static_cast<AckType>(number);
    if (runs.empty() || runs.back().type != type || runs.back().offsets.end != first) {
      if (runs.size() == kAckRunsMax) return false;
      runs.push_back({{first, first}, type});
    }
    first += step;
    runs.back().offsets.end = first;
  }
  return true;
}

}  // namespace moldau::share
