// The aggregates median, percentile, stddev and variance, also over windows. For a rewritten query
// also sum, total and avg: the exact ones begin with moldau_, and take and give Form::kLoose.
#pragma once

#include <cstddef>

#include "sql/internal/functions.h"

namespace moldau::sql::internal {

// Of the numbers that all percentiles of a query hold at once, at 8 bytes each. One that no double
// spells counts as several.
inline constexpr std::size_t kPercentileValuesMax = std::size_t{1} << 25;

[[nodiscard]] Result<void> install_statistics(Functions& functions,
                                              std::size_t values_max = kPercentileValuesMax);

}  // namespace moldau::sql::internal
