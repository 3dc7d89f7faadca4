// Warns of times that were given as a number, and most likely in another unit than their type's.
// Only Avro's types name a unit. Pure.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "serde/schema.h"

namespace moldau::serde {

inline constexpr std::size_t kWarnedFieldsMax = 20;

// The warnings about a series of records. Each field is warned of once; `fields` lists those.
struct TimeWarnings {
  std::set<std::string> fields;
  std::vector<Error> fresh;  // new warnings, which the caller has yet to take
};

// Like Schema::from_json(), and also adds to `warnings`. A record that fails adds no warning.
[[nodiscard]] Result<std::string> from_json(const Schema& schema, std::string_view json,
                                            std::string_view type, TimeWarnings& warnings);

}  // namespace moldau::serde
