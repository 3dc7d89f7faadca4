// How far a long command is: one line on standard error, on a terminal only, written over once a
// second and gone at the end.
#pragma once

#include <cstdint>
#include <string_view>

#include "rt/loop.h"

namespace moldau::cmd {

struct Transferred {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
};

class ProgressLine {
 public:
  ProgressLine(rt::Loop& loop, bool wanted);

  // Whether a second is over since the last show().
  [[nodiscard]] bool due() const { return wanted_ && loop_->now() >= shown_at_ + kInterval; }
  // So much until now, how fast since the last time, and what else there is to say.
  void show(Transferred now, std::string_view rest);
  void clear();

 private:
  static constexpr base::Duration kInterval = std::chrono::seconds(1);

  rt::Loop* loop_;
  bool wanted_;
  bool shown_ = false;
  base::Instant shown_at_;
  std::uint64_t bytes_ = 0;
};

}  // namespace moldau::cmd
