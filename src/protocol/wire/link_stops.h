// The words for a link's stops that brokers, controllers and clients know (frozen).
#pragma once

#include <string_view>

namespace moldau::wire {

// Of the topic settings in which a link notes how far its copy is proved (links/stops.h).
inline constexpr std::string_view kContinuityKeyPrefix = "moldau.link.copy.";

// The kinds of stops in DescribeLinks.
namespace stop_word {
// LinkCommand::kSkipGap ends these two.
inline constexpr std::string_view kGap = "gap";
inline constexpr std::string_view kCompacted = "compacted";
// LinkCommand::kRejoin ends this one.
inline constexpr std::string_view kLost = "lost";
}  // namespace stop_word

}  // namespace moldau::wire
