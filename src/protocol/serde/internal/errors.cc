#include "serde/internal/errors.h"

#include <algorithm>

#include "base/json_text.h"

namespace moldau::serde::errors {
namespace {

constexpr std::size_t kCitedBytesMax = 100;
constexpr std::size_t kPathBytesMax = 400;

void prepend(Error& error, std::string step) {
  if (error.path.starts_with("...")) return;
  if (error.path.size() > kPathBytesMax) {
    step = "...";
  } else if (!error.path.empty() && error.path.front() != '[') {
    step += '.';
  }
  error.path.insert(0, step);
}

}  // namespace

std::string cited(std::string_view text) {
  std::string out;
  base::append_json_string(out, text.substr(0, kCitedBytesMax), base::JsonEscapes::kAllControls);
  if (text.size() > kCitedBytesMax) out += "...";
  return out;
}

void in_field(Error& error, std::string_view name) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '$' || c == '-';
  };
  const bool plain =
      !name.empty() && name.size() <= kCitedBytesMax && std::ranges::all_of(name, is_plain);
  prepend(error, plain ? std::string(name) : "[" + cited(name) + "]");
}

void in_item(Error& error, std::size_t index) { prepend(error, fmt::format("[{}]", index)); }

void in_each(Error& error) { prepend(error, "[]"); }

}  // namespace moldau::serde::errors
