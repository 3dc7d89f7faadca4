// The files of a key index lie in their partition's directory, so that they go with it. Apache
// Kafka passes over them. The module lookup writes them; a log that has no index removes them.
#pragma once

#include <string_view>

namespace moldau::storage {

inline constexpr std::string_view kKeyRunSuffix = ".keys";

}  // namespace moldau::storage
