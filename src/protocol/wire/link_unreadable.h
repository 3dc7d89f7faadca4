// The word by which an operator gives up what links cannot read of a topic's state.
#pragma once

#include <string_view>

namespace moldau::wire {

// In the place of the cluster's id in LinkCommand::kForget (frozen).
inline constexpr std::string_view kForgetUnreadable = "unreadable";

}  // namespace moldau::wire
