// Protobuf identifies a field or an enum value by its number, so a number with a new name is a
// renaming, unless a version in between has dropped the number. These functions take schemas of any
// format, but find no such numbers in the other formats. Pure.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "serde/schema.h"

namespace moldau::serde {

// Numbers of fields or enum values, each with the full name of its message or enum.
using Numbers = std::set<std::pair<std::string, int>>;

// Returns the numbers that `latest` has under another name than `written`.
[[nodiscard]] Numbers renamed_numbers(const Schema& written, const Schema& latest);
// `between` is a version between the writer's schema and the latest. This moves the field and enum
// numbers that it lacks from `renamed` to `reused`: they were dropped, so their new name means
// something new.
void find_reused(const Schema& between, Numbers& renamed, Numbers& reused);
// Like Schema::reader(), but a number in `reused` counts as something new in `latest`, and not as
// renamed.
[[nodiscard]] Reader reader_of(const Schema& written, const Schema& latest, Reading& reading,
                               Numbers reused);

}  // namespace moldau::serde
