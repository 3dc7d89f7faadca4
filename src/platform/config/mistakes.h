// Finds settings that would not mean what their author sees: a key with an invisible character, a
// misspelt key of security, a guard that cannot work, a value with a comment or quotes. A process
// does not start with one, and the cluster does not store a new one. What is stored already is not
// judged, so that a node opens the data of any release. Pure; any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace moldau::config {

// Names the first character beyond ASCII that shows as a blank or not at all, such as "U+00A0".
[[nodiscard]] std::optional<std::string> invisible_character(std::string_view text);

// These two return a whole message, which names the key and holds no secret. The first judges only
// the key, so it also fits the settings of a client. The second is for those of a broker.
[[nodiscard]] std::optional<std::string> key_mistake(std::string_view name, std::string_view value);
[[nodiscard]] std::optional<std::string> setting_mistake(std::string_view name,
                                                         std::string_view value);

// Reports whether the broker key, without a listener's prefix, decides who may do what: TLS,
// logins, ACLs, policies, the audit trail or residency.
[[nodiscard]] bool is_guard_key(std::string_view key);

// Says, as a clause, what the path holds that its author did not mean as a part of the name.
[[nodiscard]] std::optional<std::string> path_mistake(std::string_view path);

}  // namespace moldau::config
