// A Store in a bucket of S3, or of a server that speaks its protocol and keeps its conditions.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "objects/settings.h"
#include "objects/store.h"
#include "rt/loop.h"

namespace moldau::objects {

// What Store::learn_conditions() has found. The stores of a node's loops share it.
struct S3Conditions {
  enum class Etag : std::uint8_t { kAsGiven, kBare, kQuoted };

  std::atomic<Etag> etag = Etag::kAsGiven;     // in If-Match; Ceph matches only kBare
  std::atomic<bool> may_match_absent = false;  // If-Match creates an absent object, as in MinIO
};

[[nodiscard]] std::unique_ptr<Store> open_s3(rt::Loop& loop, S3Settings settings,
                                             std::shared_ptr<S3Conditions> conditions);

}  // namespace moldau::objects
