// The aggregates median, percentile, stddev and variance, also over windows.
#pragma once

#include <cstddef>

#include "sql/internal/functions.h"

namespace moldau::sql::internal {

// Of the numbers that all percentiles of a query hold at once, at 8 bytes each.
inline constexpr std::size_t kPercentileValuesMax = std::size_t{1} << 25;

[[nodiscard]] Result<void> install_statistics(Functions& functions,
                                              std::size_t values_max = kPercentileValuesMax);

}  // namespace moldau::sql::internal
