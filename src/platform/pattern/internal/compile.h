// The one way from a text to an RE2, within the limits of pattern.h.
#pragma once

#include "pattern/pattern.h"

namespace moldau::pattern::internal {

[[nodiscard]] std::expected<std::shared_ptr<const re2::RE2>, std::string> compile(
    std::string_view text, Origin origin, bool captures);

}  // namespace moldau::pattern::internal
