#include "storage/internal/dirs/file_times.h"

#include <chrono>

#include "base/number_text.h"
#include "rt/disk.h"
#include "rt/sleep.h"

namespace moldau::storage::internal {
namespace {

constexpr base::Duration kFileClockLookInterval = std::chrono::seconds(1);

}  // namespace

rt::Task<> FileTimes::load(std::string directory) {
  path_ = directory + "/moldau.clock-doubted";
  const auto content = co_await rt::read_file(loop_->disk(), path_);
  if (content || content.error().code != rt::IoErrorCode::kNotFound) {
    stored_ = base::parse_integer(content ? content->text() : "").value_or(kStillDoubted);
  }
  if (stored_ == kStillDoubted) {
    lowest_ms_ = INT64_MIN;  // The last run has not found out.
  } else {
    behind_until_ = stored_;
  }
  look();
}

void FileTimes::look() {
  const rt::Clocks clocks = loop_->read_clocks();
  const std::int64_t level_ms =
      clocks.wall.value() - clocks.monotonic.since_start / std::chrono::milliseconds(1);
  if (!loop_->cluster_time().trusts(clocks)) {
    lowest_ms_ = std::min(lowest_ms_.value_or(level_ms), level_ms);
    doubted_until_ = kStillDoubted;
    return;
  }
  // A clock that is confirmed without having been set forward was never behind.
  if (lowest_ms_.value_or(level_ms) < level_ms - rt::kClockErrorMax.count()) {
    behind_until_ = clocks.wall.value();
  }
  lowest_ms_.reset();
  doubted_until_ = behind_until_;
}

// After an error of the disk the next call tries again.
rt::Task<> FileTimes::update() {
  look();
  const std::int64_t until = doubted_until_;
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
