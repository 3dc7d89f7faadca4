// Boost.JSON without exceptions, and the parts that records, requests and responses share.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include <boost/json.hpp>

#include "registry/definition.h"

namespace moldau::registry {

namespace json = boost::json;

inline constexpr std::array kRuleLists{"migrationRules", "domainRules", "encodingRules"};

[[nodiscard]] inline std::string_view view_of(json::string_view text) {
  return {text.data(), text.size()};
}

[[nodiscard]] std::expected<json::object, std::string> parse_object(std::string_view text);
// Empty for a text that is no object.
[[nodiscard]] json::object object_of(std::string_view text);

// A field that is null counts as missing, and for the typed ones so does one of another type.
[[nodiscard]] const json::value* field(const json::object& object, std::string_view name);
[[nodiscard]] std::optional<std::string_view> text_at(const json::object& object,
                                                      std::string_view name);
[[nodiscard]] std::optional<std::int32_t> number_at(const json::object& object,
                                                    std::string_view name);
[[nodiscard]] bool flag_at(const json::object& object, std::string_view name);

// One text for all spellings of metadata or of a rule set: keys and sets are sorted, and what is
// null, false or empty is left out. Empty if nothing is left.
[[nodiscard]] std::string contract_text(const json::value* value);

// The error names the field that is at fault. The text may be missing.
[[nodiscard]] std::expected<Definition, std::string> read_definition(const json::object& object);
void write_definition(const Definition& definition, json::object& out);

}  // namespace moldau::registry
