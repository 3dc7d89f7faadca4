#include "config/era.h"

#include <vector>

#include "base/number_text.h"
#include "config/link_settings.h"

namespace moldau::config {

std::string Era::to_string() const {
  return "1;" + chain.to_string() + ";" + id.to_string() + ";" +
         std::to_string(first_epoch.value()) + ";" + std::to_string(step) + ";" +
         stamp.to_string() + (is_copy ? ";copy" : ";owner");
}

std::optional<Era> Era::parse(std::string_view text) {
  const std::vector<std::string_view> fields = fields_of(text, ';');
  if (fields.size() != 7) return std::nullopt;
  const std::int64_t epoch = base::parse_integer(fields[3]).value_or(-1);
  const std::int64_t steps = base::parse_integer(fields[4]).value_or(-1);
  if (epoch < 0 || epoch > INT32_MAX || steps < 0 || steps == INT64_MAX) return std::nullopt;
  const Era era{.chain = base::Uuid::parse(fields[1]).value_or(base::Uuid()),
                .id = base::Uuid::parse(fields[2]).value_or(base::Uuid()),
                .first_epoch = base::LeaderEpoch(static_cast<std::int32_t>(epoch)),
                .step = steps,
                .stamp = base::Uuid::parse(fields[5]).value_or(base::Uuid()),
                .is_copy = fields[6] == "copy"};
  // This also refuses another version, and fields that are no ids.
  if (era.to_string() != text) return std::nullopt;
  return era;
}

// A cluster takes a step only when the store has its last one. So a copy gets at most one step
// beyond the point at which it has parted, and never overtakes the store.
EraOrder compare_eras(const Era& in_store, const Era& in_metadata) {
  if (in_store == in_metadata) return EraOrder::kSame;
  const bool behind = in_store.id == in_metadata.id
                          ? in_store.step < in_metadata.step
                          : in_store.first_epoch < in_metadata.first_epoch;
  return behind ? EraOrder::kBehind : EraOrder::kParted;
}

}  // namespace moldau::config
