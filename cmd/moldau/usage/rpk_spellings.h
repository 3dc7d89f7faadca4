// Moldau's spelling of the commands and flags of Redpanda's rpk. These are hints and not aliases,
// because the arguments differ too: rpk's `consume -f` is a format, and Moldau's is a position.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "cmd/moldau/usage/command_words.h"

namespace moldau::cmd {

// For a command line that did not parse. `words` follow the program's name, and lead to `place`.
[[nodiscard]] std::optional<std::string> rpk_hint(std::span<const std::string> words,
                                                  const Place& place);

}  // namespace moldau::cmd
