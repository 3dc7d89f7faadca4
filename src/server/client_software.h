// What follows from the name and version that a client tells in ApiVersions. Pure.
#pragma once

#include <cstdint>

#include "wire/reader.h"

namespace moldau::broker {

// Whether the client is librdkafka 2.10 or later, which ends its use of a broker as soon as one
// Metadata response lacks it. `body` is that of an ApiVersions request.
[[nodiscard]] bool drops_unlisted_brokers(wire::Reader& body, std::int16_t version);

}  // namespace moldau::broker
