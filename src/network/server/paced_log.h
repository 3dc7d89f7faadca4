// PacedLog writes lines that peers can cause at will, so that none of them can bury the others: so
// many go through in a while, and the next one after that says how many did not. One loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <string_view>

#include "base/time.h"
#include "base/trace.h"
#include "rt/loop.h"

namespace moldau::broker {

class PacedLog {
 public:
  static constexpr base::Duration kWhile = std::chrono::seconds(30);

  PacedLog(rt::Loop& loop, std::string_view module, std::uint32_t lines_max)
      : loop_(&loop), module_(module), lines_max_(lines_max) {}

  void write(base::LogLevel level, std::string_view format,
             std::initializer_list<base::LogValue> values);

 private:
  rt::Loop* loop_;
  std::string_view module_;
  std::uint32_t lines_max_;
  std::uint32_t lines_ = 0;     // since `began_`
  std::uint64_t left_out_ = 0;  // since the last line
  base::Instant began_;
};

}  // namespace moldau::broker
