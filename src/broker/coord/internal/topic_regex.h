// Which topics a subscription by regular expression stands for. The syntax is RE2's, whose time is
// linear in the name. Pure; any loop. Source: TopicRegexResolver.java (4.4).
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "coord/group_coordinator.h"
#include "metadata/image.h"

namespace moldau::coord {

// Those whose whole name matches and that the client may describe, ascending. The error says what
// is wrong with the expression.
[[nodiscard]] std::expected<std::vector<base::TopicName>, std::string> match_topics(
    std::string_view regex, const metadata::Image& image, const TopicRights& rights);

}  // namespace moldau::coord
