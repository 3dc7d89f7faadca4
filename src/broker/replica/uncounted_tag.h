// A tagged field of our own in ApiVersions. A broker repeats it in its response to say that the
// replicas which a reassignment adds do not stop writes (Registration::uncounted_replicas). Apache
// Kafka and releases up to 0.2.0 do not. Pure; any loop.
#pragma once

#include <cstdint>

namespace moldau::replica {

// Frozen. The field has no content.
inline constexpr std::uint32_t kUncountedTag = 19'839;

}  // namespace moldau::replica
