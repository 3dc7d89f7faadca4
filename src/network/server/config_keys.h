// Finds the key that a request names, so that traces and responses can hide secrets. Any loop.
#pragma once

#include <string_view>

#include "config/key.h"
#include "metadata/image.h"

namespace moldau::broker {

using ConfigType = metadata::ResourceType;

// The row behind a key of such a resource; null when it is not in the table: then its value may be
// a secret.
[[nodiscard]] const config::Key* find_config_key(ConfigType type, std::string_view name);

// Whether traces, dumps, commands and the audit trail hide the value of a setting. `type` may be
// that of links.
[[nodiscard]] bool may_be_secret(ConfigType type, std::string_view name);

}  // namespace moldau::broker
