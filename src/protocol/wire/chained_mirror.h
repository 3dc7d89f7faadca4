// A mirror topic whose source is itself a mirror cannot ask the cluster in which clients write the
// topic. DescribeLinks says so in `state_left`, and each command that reports a lag or a comparison
// repeats that remark. Pure; any loop.
#pragma once

#include <algorithm>
#include <string_view>

#include "wire/describe_links_response.h"

namespace moldau::wire {

// The remark in DescribeLinks about a mirror of a mirror. Clients recognise it by its text, which
// is therefore frozen.
inline constexpr std::string_view kChainedMirror =
    "The source is a mirror itself. What it lacks of the writer's records is not compared, and "
    "counts neither as lag nor as lost.";

[[nodiscard]] inline bool is_chained(const DescribeLinksResponse::Topic& topic) {
  return std::ranges::any_of(topic.state_left,
                             [](const auto& one) { return one.reason == kChainedMirror; });
}

}  // namespace moldau::wire
