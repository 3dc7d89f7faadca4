// A Store in a bucket of S3, or of a server that speaks its protocol and keeps its conditions.
#pragma once

#include <memory>

#include "objects/settings.h"
#include "objects/store.h"
#include "rt/loop.h"

namespace moldau::objects {

[[nodiscard]] std::unique_ptr<Store> open_s3(rt::Loop& loop, S3Settings settings);

}  // namespace moldau::objects
