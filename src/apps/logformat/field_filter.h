// The filter of `moldau logs --field` and of the console. It also remembers what each test has
// found in the records, so that a misspelt name or a value of another type gives a warning and not
// just "no match". One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "logformat/field_syntax.h"

namespace moldau::logformat {

// What the records searched so far have shown about the field that a FieldTest names. Over several
// records the highest enumerator counts. The console's API exposes the enumerators' numbers.
enum class FieldEvidence : std::uint8_t {
  kNothingSearched,
  kNoField,
  kNoSuchValue,  // the field exists, but never had the value of a FieldTest::ambiguous test
  kUnderstood,
  kNotComparable,
};

struct FieldFinding {
  FieldEvidence evidence = FieldEvidence::kNothingSearched;
  std::string warning;  // a sentence fragment for the user, or empty
};

class FieldFilter {
 public:
  // Parses a condition, which must hold in addition to the earlier ones. The error is a sentence
  // fragment for the user.
  [[nodiscard]] std::expected<void, std::string> add(std::string_view text);
  [[nodiscard]] std::size_t test_count() const { return tests_.size(); }

  // Whether the record meets all conditions. A field is also looked for among the attributes of a
  // log line, and in JSON that is nested in strings. In an array, any element may match.
  [[nodiscard]] bool passes(std::string_view json);
  // Whether every test has found its field (FieldEvidence::kUnderstood or higher), so that no name
  // can turn out to be misspelt. Until then, the caller should also give passes() the records that
  // other filters leave out.
  [[nodiscard]] bool is_understood() const;
  // Returns one finding for each test. `noun` is what the warnings call a record, such as "line".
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
