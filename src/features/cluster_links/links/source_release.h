// Recognizes a source cluster whose release of Moldau is too old for a link. The code does no I/O
// and runs on any loop.
#pragma once

#include <string>

#include "wire/api_versions_response.h"

namespace moldau::links {

// Returns an error message if the broker that sent `versions` runs Moldau before 0.21.0. Returns an
// empty string for a later release, and for Apache Kafka.
[[nodiscard]] std::string old_source_refusal(const wire::ApiVersionsResponse& versions);

}  // namespace moldau::links
