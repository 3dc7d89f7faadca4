// Estimates the memory that the metadata counts against moldau.metadata.bytes. The numbers are for
// a node that is both broker and controller: it has two images, and a response that lists the
// entries. Each entry counts by itself, so the sum over records equals the sum over their image.
// The functions are pure, and run on any loop.
#pragma once

#include <cstdint>

#include "metadata/image.h"
#include "metadata/record.h"

namespace moldau::controller {

// Returns the bytes that applying `record` to `image` adds; the result is negative if it frees
// memory. Records that the cluster itself needs, such as registrations and leader changes, count as
// 0.
[[nodiscard]] std::int64_t growth_by(const metadata::Image& image, const metadata::Record& record);
// Returns the estimate for a whole image. It visits every entry except the partitions.
[[nodiscard]] std::int64_t stored_bytes(const metadata::Image& image);
[[nodiscard]] std::int64_t stored_bytes(const wire::DelegationTokenRecord& token);
// Returns the memory, in addition to stored_bytes(), that one broker's share of `replicas` replicas
// takes once each has been written to.
[[nodiscard]] std::int64_t replica_bytes(const metadata::Image& image, std::int64_t replicas);

}  // namespace moldau::controller
