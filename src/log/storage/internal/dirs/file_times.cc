#include "storage/internal/dirs/file_times.h"

#include <algorithm>
#include <chrono>

#include "base/number_text.h"
#include "rt/disk.h"
#include "rt/sleep.h"

namespace moldau::storage::internal {
namespace {

constexpr base::Duration kFileClockLookInterval = std::chrono::seconds(1);

std::int64_t clock_level_ms(base::Timestamp time, base::Instant at) {
  return time.value() - at.since_start / std::chrono::milliseconds(1);
}

}  // namespace

rt::Task<> FileTimes::load(std::string directory) {
  path_ = directory + "/moldau.clock-doubted";
  const auto content = co_await rt::read_file(loop_->disk(), path_);
  if (content || content.error().code != rt::IoErrorCode::kNotFound) {
    stored_ = base::parse_integer(content ? content->text() : "").value_or(kStillDoubted);
  }
  behind_until_ = stored_;
  loaded_at_ = loop_->read_clocks().monotonic;
  look();
}

base::Timestamp FileTimes::corrected(base::Timestamp modified, base::Timestamp now) const {
  const base::Instant at = loop_->read_clocks().monotonic;
  const std::int64_t lowest_ms = lowest_ms_;  // first, because look() writes it last
  base::Timestamp written(behind_until_.load());
  if (written.value() == kStillDoubted)
    written = now - (at - loaded_at_) / std::chrono::milliseconds(1);
  if (lowest_ms != kTrusted)
    written = std::max(written, modified + (clock_level_ms(now, at) - lowest_ms));
  return std::max(modified, std::min(now, written));
}

void FileTimes::look() {
  const rt::Clocks clocks = loop_->read_clocks();
  const rt::ClusterTime time = loop_->cluster_time();
  const std::int64_t level_ms = clock_level_ms(clocks.wall, clocks.monotonic);
  if (time.low != time.high || time.at(clocks).likely != clocks.wall) {
    lowest_ms_ = std::min(lowest_ms_.load(), level_ms);
    return;
  }
  // A clock that is confirmed without having been set forward was never behind.
  if (behind_until_ == kStillDoubted || lowest_ms_ < level_ms - rt::kClockErrorMax.count()) {
    behind_until_ = clocks.wall.value();
  }
  lowest_ms_ = kTrusted;
}

// After an error of the disk the next call tries again.
rt::Task<> FileTimes::update() {
  look();
  const std::int64_t until = is_settled() ? behind_until_.load() : kStillDoubted;
  if (until == stored_) co_return;
  if (until == 0) {
    const auto removed = co_await loop_->disk().remove(path_);
    if (removed || removed.error().code == rt::IoErrorCode::kNotFound) stored_ = until;
    co_return;
  }
  // An empty file fits on a full disk.
  const base::SharedBytes content = until == kStillDoubted
                                        ? base::SharedBytes()
                                        : base::SharedBytes::copy_of(std::to_string(until));
  if (co_await rt::write_file_atomically(loop_->disk(), path_, content)) stored_ = until;
}

rt::Task<> FileTimes::watch(rt::StopToken token) {
  while (!token.stop_requested()) {
    co_await update();
    co_await rt::sleep_for(*loop_, kFileClockLookInterval, token);
  }
}

}  // namespace moldau::storage::internal
