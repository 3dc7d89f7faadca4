// A float or a double as JSON, and back.
#pragma once

#include <charconv>
#include <cmath>
#include <concepts>
#include <limits>
#include <optional>
#include <string>

#include <fmt/core.h>

#include "serde/internal/json.h"

namespace moldau::serde::avro {

template <std::floating_point T>
void append_real(std::string& out, T value) {
  if (std::isnan(value)) {
    out += "\"NaN\"";
  } else if (std::isinf(value)) {
    out += value < 0 ? "\"-Infinity\"" : "\"Infinity\"";
  } else {
    const std::string text = fmt::format("{}", value);
    out += text;
    // The point keeps SQL from taking the value for an integer, and dividing it as one.
    if (text.find_first_of(".e") == std::string::npos) out += ".0";
  }
}

template <class Real>
std::optional<Real> real_in(const json::Value& value) {
  using Limits = std::numeric_limits<Real>;
  if (value.text == "NaN") return Limits::quiet_NaN();
  if (value.text == "Infinity") return Limits::infinity();
  if (value.text == "-Infinity") return -Limits::infinity();
  Real number = 0;
  const auto [end, code] = std::from_chars(value.text.begin(), value.text.end(), number);
  if (code != std::errc() || end != value.text.end()) return std::nullopt;
  return number;
}

}  // namespace moldau::serde::avro
