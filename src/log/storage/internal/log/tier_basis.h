// The format of the file that stores a log's TierBasis (tier_access.h). Use on the log's loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/tier_access.h"

namespace moldau::storage::internal {

inline constexpr std::string_view kTierBasisName = "moldau.tier-basis";

[[nodiscard]] std::string tier_basis_text(const TierBasis& basis);
[[nodiscard]] std::optional<TierBasis> parse_tier_basis(std::string_view text);

}  // namespace moldau::storage::internal
