// IdlePolicy decides whether idle cores poll under IdlePoll::kAuto, from the time that the host has
// kept them waiting (steal). A virtual core that halts gives its place on the host away, and on a
// busy host gets it back milliseconds after it was woken; one that polls keeps it. Polling hides
// the steal that it cures, so it is ended now and then to see whether it is still needed. Figures:
// docs/internals/decisions/0019-idle-polling.md. Pure; one caller at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/time.h"

namespace moldau::io::internal {

class IdlePolicy {
 public:
  // Steal, in thousandths of the cores' time, in each of so many looks in a row: one pause of the
  // host is no reason.
  struct Streak {
    std::int64_t permille;
    std::size_t looks;
  };
  static constexpr Streak kSlowToWake{.permille = 15, .looks = 3};
  // In spite of polling: the host rations this machine, and polling would use the ration up.
  static constexpr Streak kRationed{.permille = 200, .looks = 8};
  // How long either finding holds.
  static constexpr base::Duration kFindingHolds = std::chrono::minutes(2);
  // How long an answer of look() holds. Looks further apart say nothing about the time between.
  static constexpr base::Duration kAnswerHolds = std::chrono::seconds(1);

  // `stolen`: of one core on average, since the machine started. True: poll.
  [[nodiscard]] bool look(base::Instant now, base::Duration stolen);

 private:
  enum class Finding : std::uint8_t { kNone, kSlow, kRationed };
  struct Look {
    base::Instant at;
    base::Duration stolen;
  };

  [[nodiscard]] bool completes(const Streak& streak, const Look& look);
  void find(Finding finding, base::Instant now);

  Finding finding_ = Finding::kNone;
  base::Instant found_at_;
  std::optional<Look> last_;
  std::size_t in_a_row_ = 0;
};

}  // namespace moldau::io::internal
