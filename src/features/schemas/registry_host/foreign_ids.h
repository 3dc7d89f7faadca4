// Finds out whether a topic has records from a cluster that may have its own schema registry, so
// that their schema ids would mean other schemas here. The broker decides this, because a consumer
// may not be allowed to see links or settings. The function runs on any loop.
#pragma once

#include <string_view>

#include "metadata/image.h"

namespace moldau::broker {

[[nodiscard]] bool may_have_foreign_ids(const metadata::Image& image, std::string_view cluster_id,
                                        std::string_view topic);

}  // namespace moldau::broker
