// The argument of `moldau link forget`, with which an operator discards the link settings of a
// topic that this release cannot read.
#pragma once

#include <string_view>

namespace moldau::wire {

// LinkCommand::kForget takes this word in place of a cluster id, to discard a topic's unreadable
// link settings. The text is frozen.
inline constexpr std::string_view kForgetUnreadable = "unreadable";

}  // namespace moldau::wire
