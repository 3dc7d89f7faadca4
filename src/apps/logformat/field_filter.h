// The filter of `moldau logs --field` and of the console. It also keeps what each test has met, so
// that a misspelt name or a value of another type does not pass for "no match". One thread at a
// time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "logformat/field_syntax.h"

namespace moldau::logformat {

// Of several records the highest counts. The console's API has these numbers.
enum class FieldEvidence : std::uint8_t {
  kNothingSearched,
  kNoField,
  kNoSuchValue,  // of an ambiguous test
  kUnderstood,
  kNotComparable,
};

struct FieldFinding {
  FieldEvidence evidence = FieldEvidence::kNothingSearched;
  std::string warning;  // a clause, or empty
};

class FieldFilter {
 public:
  // A condition that must hold beside the earlier ones. The error is a clause.
  [[nodiscard]] std::expected<void, std::string> add(std::string_view text);
  [[nodiscard]] std::size_t test_count() const { return tests_.size(); }

  // It also looks among the attributes of a log line, and into JSON that strings hold. In an array
  // any element will do.
  [[nodiscard]] bool passes(std::string_view json);
  // Until then, passes() should also get the records that other filters leave out.
  [[nodiscard]] bool is_understood() const;
  // One for each test. `noun` is what passes() was given, as "line".
  [[nodiscard]] std::vector<FieldFinding> findings(std::string_view noun) const;

 private:
  struct Tracked {
    FieldTest test;
    bool ends_condition = false;
    FieldEvidence evidence = FieldEvidence::kNothingSearched;
    std::string example = {};  // the first value that was not comparable

    [[nodiscard]] bool passes(std::string_view json);
    [[nodiscard]] std::string warning(std::string_view noun) const;
  };

  std::vector<Tracked> tests_;
};

}  // namespace moldau::logformat
