// Base64 as SCRAM and HTTP have it, and the form without padding that JSON web tokens have (RFC
// 4648). Pure; any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace moldau::base {

[[nodiscard]] std::string to_base64(std::string_view bytes);
// Nothing for a character outside the alphabet or an impossible length. Padding may be missing.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);
[[nodiscard]] std::optional<std::string> from_base64_url(std::string_view text);

}  // namespace moldau::base
