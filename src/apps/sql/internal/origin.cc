#include "sql/internal/origin.h"

#include <utility>

#include <fmt/core.h>

namespace moldau::sql::internal {

Origin either(const Origin& a, const Origin& b) {
  for (const Sort first : {Sort::kUnknown, Sort::kField}) {
    if (a.sort == first || b.sort == first) return a.sort == first ? a : b;
  }
  if (a.sort == Sort::kNull || b.sort == Sort::kNull) return a.sort == Sort::kNull ? b : a;
  if (!a.is_number() || !b.is_number()) return {};
  return {.sort = a.sort == b.sort ? a.sort : Sort::kWhole,
          .of_fields = a.of_fields || b.of_fields};
}

const char* json_hint(const Origin& json) {
  return json.text == kDecodedField
             ? "decode() gives JSON as text, in which a string has quotes; "
               "decode(...) ->> '$' gives the string or the number"
             : "-> gives JSON as text, in which a string has quotes; ->> gives "
               "the string or the number";
}

void Findings::doubt(std::string warning, std::vector<Sign> signs) {
  review.doubts.push_back({std::move(warning), std::move(signs)});
}

void Findings::doubt_field(const Origin& field, unsigned any, std::string_view rest) {
  doubt("the field " + excerpt_of(field.text) + " " + std::string(rest), {{field.text, any}});
}

void Findings::doubt_bytes(const Origin& column, Sign sign, const char* rest) {
  sign.path = review.paths.emplace_back(column.text == "key" ? kKeyField : kValueField);
  doubt("the column " + column.text + " " + fmt::format(fmt::runtime(rest), column.text), {sign});
}

}  // namespace moldau::sql::internal
