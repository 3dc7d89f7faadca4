// Search is a user's regular expression that may match anywhere in a text, with its groups. It has
// the syntax and the limits of a Pattern. Pure; any thread.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "pattern/pattern.h"

namespace moldau::pattern {

struct Replacing {
  bool all = false;  // else the first match
  std::size_t bytes_max = 0;
};

class Search {
 public:
  // The error is a clause, as that of Pattern.
  [[nodiscard]] static std::expected<Search, std::string> compile(std::string_view text);

  [[nodiscard]] std::size_t groups() const;
  [[nodiscard]] bool occurs_in(std::string_view text) const;
  // That group of the first match, if it takes part in it. Group 0 is all of it.
  [[nodiscard]] std::optional<std::string_view> first_in(std::string_view text,
                                                         std::size_t group) const;
  // In a replacement \0 to \9 stand for groups. The reason is a clause.
  [[nodiscard]] std::optional<std::string> why_no_replacement(std::string_view replacement) const;
  // Nothing if the result would be too long.
  [[nodiscard]] std::optional<std::string> replaced(std::string_view text,
                                                    std::string_view replacement,
                                                    Replacing how) const;

 private:
  explicit Search(std::shared_ptr<const re2::RE2> compiled) : compiled_(std::move(compiled)) {}

  std::shared_ptr<const re2::RE2> compiled_;
};

}  // namespace moldau::pattern
