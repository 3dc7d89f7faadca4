#include "storage/internal/pace.h"

#include <algorithm>
#include <chrono>

#include "rt/sleep.h"

namespace moldau::storage::internal {

namespace {

constexpr base::Duration kPaceStep = std::chrono::milliseconds(500);

}  // namespace

rt::Task<> pace(rt::Loop& loop, const std::atomic<double>& bytes_per_second, std::size_t bytes,
                rt::StopToken token, std::function<bool()> gives_up) {
  using Seconds = std::chrono::duration<double>;
  auto owed = static_cast<double>(bytes);
  while (!gives_up()) {
    const double rate = bytes_per_second.load(std::memory_order_relaxed);
    if (!(rate > 0)) co_return;  // not a number is no limit either
    const auto step = std::chrono::duration_cast<base::Duration>(
        std::min(Seconds(owed / rate), Seconds(kPaceStep)));
    if (step.count() <= 0) co_return;
    const base::Instant before = loop.now();
    if (!co_await rt::sleep_for(loop, step, token)) co_return;
    owed -= rate * Seconds(loop.now() - before).count();
  }
}

}  // namespace moldau::storage::internal
