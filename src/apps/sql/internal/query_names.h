// What a query spells out of the records that it decodes. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "serde/reading.h"

namespace moldau::sql::internal {

// `paths` are those of its Review.
[[nodiscard]] serde::Reading reading_for(std::string_view sql, std::span<const std::string> paths);

}  // namespace moldau::sql::internal
