// Builds the errors of the formats that are written in JSON. A path grows while an error travels
// outwards, so a record without errors pays nothing for it.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "serde/schema.h"

namespace moldau::serde::errors {

// Of one comparison of two schemas.
inline constexpr std::size_t kReportedMax = 20;

template <class... Args>
[[nodiscard]] Error error(fmt::format_string<Args...> text, Args&&... args) {
  return {.message = fmt::format(text, std::forward<Args>(args)...)};
}

template <class... Args>
[[nodiscard]] std::unexpected<Error> refuse(fmt::format_string<Args...> text, Args&&... args) {
  return std::unexpected(error(text, std::forward<Args>(args)...));
}

// A user's text in quotes: escaped, and cut if it is long.
[[nodiscard]] std::string cited(std::string_view text);

// Each puts one step before the error's path.
void in_field(Error& error, std::string_view name);
void in_item(Error& error, std::size_t index);
void in_each(Error& error);

template <class T>
[[nodiscard]] Result<T> in_field(Result<T> result, std::string_view name) {
  if (!result) in_field(result.error(), name);
  return result;
}

template <class T>
[[nodiscard]] Result<T> in_item(Result<T> result, std::size_t index) {
  if (!result) in_item(result.error(), index);
  return result;
}

}  // namespace moldau::serde::errors
