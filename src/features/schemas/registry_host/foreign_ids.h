// Whether a topic has records from a cluster that may have a registry of its own, whose ids mean
// other schemas here. A broker tells, because a reader may not see links or settings. Any loop.
#pragma once

#include <string_view>

#include "metadata/image.h"

namespace moldau::broker {

[[nodiscard]] bool may_have_foreign_ids(const metadata::Image& image, std::string_view cluster_id,
                                        std::string_view topic);

}  // namespace moldau::broker
