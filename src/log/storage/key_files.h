// A key index maps the keys of a partition to offsets, for lookups. Its files lie in the
// partition's directory, so that they are deleted with it. Apache Kafka ignores them. The module
// lookup writes them; a log without a key index removes them.
#pragma once

#include <string_view>

namespace moldau::storage {

inline constexpr std::string_view kKeyRunSuffix = ".keys";

}  // namespace moldau::storage
