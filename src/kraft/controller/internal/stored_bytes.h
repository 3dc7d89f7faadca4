// What the metadata counts against moldau.metadata.bytes. The numbers are estimates for a node that
// is broker and controller: it has two images, and a response that lists the entries. Each entry
// counts by itself, so the sum over records is that over their image. Pure; any loop.
#pragma once

#include <cstdint>

#include "metadata/image.h"
#include "metadata/record.h"

namespace moldau::controller {

// What applying the record to the image adds; negative when it frees memory. Nothing for what the
// cluster itself needs, such as registrations and leaders.
[[nodiscard]] std::int64_t growth_by(const metadata::Image& image, const metadata::Record& record);
// Looks at every entry but the partitions.
[[nodiscard]] std::int64_t stored_bytes(const metadata::Image& image);
[[nodiscard]] std::int64_t stored_bytes(const wire::DelegationTokenRecord& token);
// On top of that: a broker's part of so many replicas, once each has been written to.
[[nodiscard]] std::int64_t replica_bytes(const metadata::Image& image, std::int64_t replicas);

}  // namespace moldau::controller
