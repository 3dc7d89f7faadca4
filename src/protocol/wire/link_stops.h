// The kinds of the stops that DescribeLinks tells, which a broker and its client know (frozen).
#pragma once

#include <string_view>

namespace moldau::wire::stop_word {

// LinkCommand::kSkipGap ends these two.
inline constexpr std::string_view kGap = "gap";
inline constexpr std::string_view kCompacted = "compacted";
// LinkCommand::kRejoin ends this one.
inline constexpr std::string_view kLost = "lost";

}  // namespace moldau::wire::stop_word
