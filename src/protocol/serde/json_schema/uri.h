// The names that $id and $ref use. They are only compared, and never fetched.
#pragma once

#include <string>
#include <string_view>

#include "serde/internal/json.h"

namespace moldau::serde::json_schema {

// RFC 3986, section 5.2, for URIs without fragments. The base may be relative or empty.
[[nodiscard]] std::string resolve_uri(std::string_view base, std::string_view relative);
// A fragment that is a JSON Pointer (RFC 6901). Null if it leads nowhere.
[[nodiscard]] const json::Value* follow_pointer(const json::Value& root, std::string_view fragment);

}  // namespace moldau::serde::json_schema
