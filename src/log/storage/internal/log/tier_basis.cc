#include "storage/internal/log/tier_basis.h"

#include "base/crc32c.h"
#include "storage/internal/text.h"

namespace moldau::storage::internal {

std::string tier_basis_text(const TierBasis& basis) {
  const std::string text = "1\n" + std::to_string(basis.switches) + "\n" +
                           std::to_string(basis.marks.compacted_upto.value()) + "\n" +
                           std::to_string(basis.marks.purged_upto.value()) + "\n" +
                           std::to_string(basis.epoch.value()) + "\n";
  return text + std::to_string(base::crc32c(base::as_bytes(text))) + "\n";
}

std::optional<TierBasis> parse_tier_basis(std::string_view text) {
  std::string_view rest = text;
  const auto next = [&] { return parse_number<std::int64_t>(take_line(rest)).value_or(0); };
  if (next() != 1) return std::nullopt;
  const TierBasis basis{
      .switches = next(),
      .marks = {.compacted_upto = base::Offset(next()), .purged_upto = base::Offset(next())},
      .epoch = base::LeaderEpoch(static_cast<std::int32_t>(next()))};
  if (tier_basis_text(basis) != text) return std::nullopt;
  return basis;
}

}  // namespace moldau::storage::internal
