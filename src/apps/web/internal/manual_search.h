// The search of the manual's page, which ranks as `moldau help` does. It needs no cluster. Pure.
#pragma once

#include <cstddef>
#include <string>

#include <boost/json.hpp>

namespace moldau::web {

// Each word of a search costs a pass over the whole manual.
inline constexpr std::size_t kManualSearchBytesMax = 400;

// The document ManualSearch of openapi.json. It takes milliseconds, so call it off the loop.
[[nodiscard]] boost::json::object search_manual(const std::string& text);

}  // namespace moldau::web
