// What may not happen to _schemas while the schema registry is on.
#pragma once

#include <cstddef>
#include <string_view>

#include "config/value.h"
#include "controller/internal/decisions.h"

namespace moldau::controller {

// Of any topic as it would be. `before` is null for a new one. What an inherited topic has already
// is not refused, so that it can be mended step by step.
[[nodiscard]] ApiError check_schemas_settings(const View& view, const Context& context,
                                              std::string_view topic, const config::Values& next,
                                              const config::Values* before);
[[nodiscard]] ApiError check_schemas_partitions(const View& view, std::string_view topic,
                                                std::size_t partitions);

}  // namespace moldau::controller
