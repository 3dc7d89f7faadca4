// Compact is a Pattern for those who keep thousands: its memory is in proportion to its program,
// also after it has matched. Pure; any thread.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "pattern/pattern.h"

namespace moldau::pattern {

class Compact {
 public:
  // As Pattern::compile().
  [[nodiscard]] static std::expected<Compact, std::string> compile(std::string_view text);

  // Takes at worst a step for each instruction and byte.
  [[nodiscard]] bool matches(std::string_view name) const;
  [[nodiscard]] std::size_t instructions() const;
  // With the automaton that RE2 builds while it matches.
  [[nodiscard]] std::size_t heap_bytes_max() const;

 private:
  explicit Compact(std::shared_ptr<const re2::RE2> compiled) : compiled_(std::move(compiled)) {}

  std::shared_ptr<const re2::RE2> compiled_;
};

}  // namespace moldau::pattern
