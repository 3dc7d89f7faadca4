// A Store in a bucket of S3, or of a compatible server that honours conditional writes.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "objects/settings.h"
#include "objects/store.h"
#include "rt/loop.h"

namespace moldau::objects {

// How the server treats conditional writes, as Store::learn_conditions() has found. The stores of a
// node's loops share one instance.
struct S3Conditions {
  enum class Etag : std::uint8_t { kAsGiven, kBare, kQuoted };

  // The form of the ETag in an If-Match header. Ceph matches only kBare.
  std::atomic<Etag> etag = Etag::kAsGiven;
  // True if a write with If-Match may create an absent object, as in MinIO.
  std::atomic<bool> may_match_absent = false;
};

[[nodiscard]] std::unique_ptr<Store> open_s3(rt::Loop& loop, S3Settings settings,
                                             std::shared_ptr<S3Conditions> conditions);

}  // namespace moldau::objects
