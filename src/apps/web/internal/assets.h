// The files of the pages, their libraries and openapi.json, as embed.py has put them into the
// binary. They are constants: nothing runs at the start, and nothing is resident until it is read.
#pragma once

#include <span>
#include <string_view>

namespace moldau::web {

struct Asset {
  std::string_view name;
  std::string_view content_type;
  std::string_view etag;
  std::string_view bytes;
};

[[nodiscard]] std::span<const Asset> assets();

}  // namespace moldau::web
