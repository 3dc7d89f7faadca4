// Parses the text of a field filter: tests of fields, joined by `and` and `or`.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "logformat/field_values.h"

namespace moldau::logformat {

struct FieldTest {
  std::string name;        // see JsonField::is_named()
  std::string comparison;  // =, !=, <, <=, > or >=; empty if the field only has to be there
  std::string wanted;      // the value to compare with, without its quotes
  std::optional<base::Decimal> number;
  std::optional<ExactTime> time;
  bool quoted = false;
  // True if `wanted` is taken as one value but may have been meant as several, like "won or void".
  bool ambiguous = false;
  bool follows_or = false;  // `or` joins this test to the one before; `and` binds more tightly

  [[nodiscard]] bool orders() const { return comparison.find_first_of("<>") == 0; }
};

// Returns at least one test. The error is a sentence fragment for the user.
[[nodiscard]] std::expected<std::vector<FieldTest>, std::string> parse_field_tests(
    std::string_view text);

}  // namespace moldau::logformat
